export { example } from "./extension.ts";
