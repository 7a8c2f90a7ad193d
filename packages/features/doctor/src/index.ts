export { diagnosis } from "./member/extension.ts";
