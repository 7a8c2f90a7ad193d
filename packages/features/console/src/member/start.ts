import type { ExtensionHost } from "@kvorum/server/extension";
import { Site } from "./site.ts";

const PREFIX = "/console/";

export function start(host: ExtensionHost): void {
  let site: Promise<Site> | undefined;
  host.serveHttp(
    PREFIX,
    async (exchange, path) => {
      exchange.respondsAfterHalfClose = true;
      // Loaded on first use, so that an unused console costs neither memory nor startup time.
      site ??= Site.load();
      const loaded = await site.catch((error: unknown) => {
        site = undefined;
        throw error;
      });
      loaded.serve(exchange, path.slice(PREFIX.length));
    },
    // Use a raw route, so that the responses do not get etcd's CORS headers.
    { isRaw: true, access: "anyone" },
  );
  // The server's own redirect is absolute, and would drop the path prefix of a reverse proxy.
  host.serveHttp(
    "/console",
    (exchange) => {
      exchange.setHeader("Location", "console/");
      exchange.respond(301, "");
    },
    { isRaw: true, access: "anyone" },
  );
  void host.ready.then(() => {
    for (const url of consoleUrls(host.config)) host.log.info("serving the web console", { url });
  });
}

function consoleUrls({ listenClientUrls, listenClientHttpUrls }: ExtensionHost["config"]) {
  const urls = listenClientHttpUrls.length > 0 ? listenClientHttpUrls : listenClientUrls;
  return urls
    .filter(({ scheme }) => scheme.startsWith("http"))
    .map(({ scheme, host }) => `${scheme}://${host}${PREFIX}`);
}
