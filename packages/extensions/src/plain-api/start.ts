import type { ExtensionHost } from "@kvorum/server/extension";
import type { Flags } from "./flags.ts";
import { Dispatcher } from "./http/dispatcher.ts";
import { API_PREFIX } from "./limits.ts";
import { routes } from "./routes/index.ts";

export function start(host: ExtensionHost<Flags>): void {
  const isReadOnly = host.flags["plain-api-read-only"];
  const dispatcher = new Dispatcher(host, routes, { isReadOnly });
  // Raw, because cleaning `/keys//a` would name another key, and etcd's CORS default is unsafe.
  host.serveHttp(`${API_PREFIX}/`, (exchange, _path, query) => dispatcher.handle(exchange, query), {
    isRaw: true,
  });
}
