export { access } from "./extension.ts";
