export { join } from "./extension.ts";
