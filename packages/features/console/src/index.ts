export { webConsole } from "./member/extension.ts";
