export { limits } from "./extension.ts";
