export { consul } from "./consul/extension.ts";
export { CONSUL_ROUTES } from "./consul/route-key.ts";
export { dns } from "./dns/extension.ts";
export { catalog } from "./member/extension.ts";
