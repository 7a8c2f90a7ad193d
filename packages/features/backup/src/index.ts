export { backup } from "./member/extension.ts";
