export { schemas } from "./extension.ts";
