export { plainApi } from "./extension.ts";
