export { revocations } from "./member/extension.ts";
