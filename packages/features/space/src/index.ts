export { space } from "./extension.ts";
