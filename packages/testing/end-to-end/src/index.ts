/** Lets the tests of a feature run a cluster under a recorded and checked load, or an API server. */

export { ApiServer } from "./chart/api-server.ts";
export { runRecorded } from "./cluster/recorded-run.ts";
