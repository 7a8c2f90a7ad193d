import { API_PREFIX, Dispatcher, type PlainApiFlags, type Reply } from "@kvorum/feature-kit";
import type { ExtensionHost, HttpExchange } from "@kvorum/server/extension";
import { recordHistory } from "./data/stats-history.ts";
import { PlainProtocol, rejectEarly } from "./http/protocol.ts";
import { MAX_UNSENT_BYTES } from "./limits.ts";
import { routesOf } from "./routes/index.ts";

/** @param maxUnsentBytes - lowered by tests. */
export function start(host: ExtensionHost<PlainApiFlags>, maxUnsentBytes = MAX_UNSENT_BYTES): void {
  const isReadOnly = host.flags["plain-api-read-only"];
  recordHistory(host);
  // The dispatcher is created on the first request, by which time every extension has added its
  // routes.
  let dispatcher: Dispatcher<Reply | null> | undefined;
  const handle = (exchange: HttpExchange, _path: string, query: string): Promise<void> => {
    dispatcher ??= new Dispatcher(
      host,
      new PlainProtocol(host, routesOf(host), { isReadOnly, maxUnsentBytes }),
    );
    return dispatcher.handle(exchange, query);
  };
  // Use a raw route, because normalizing a path such as `/keys//a` would change the key, and
  // because etcd's CORS default is unsafe. The dispatcher authenticates the callers.
  host.serveHttp(`${API_PREFIX}/`, handle, { isRaw: true, access: "anyone", reject: rejectEarly });
}
