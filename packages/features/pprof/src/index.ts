export { pprof } from "./extension.ts";
