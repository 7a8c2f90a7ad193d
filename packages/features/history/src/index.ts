export { history } from "./extension.ts";
