export { consul } from "./consul/extension.ts";
export { dns } from "./dns/extension.ts";
export { catalog } from "./member/extension.ts";
