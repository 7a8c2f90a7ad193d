export { tracing } from "./extension.ts";
