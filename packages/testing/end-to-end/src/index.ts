/** Lets the tests of a feature run a cluster under a recorded and checked load. */

export { runRecorded } from "./cluster/recorded-run.ts";
