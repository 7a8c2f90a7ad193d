import { localClient } from "@kvorum/feature-kit/local-client";
import { type ExtensionHost, type HttpExchange, isGet } from "@kvorum/server/extension";
import { counter, createMetrics } from "@kvorum/telemetry";
import type { Flags } from "./flags.ts";

export function start(host: ExtensionHost<Flags>): void {
  const { changes } = createMetrics(host.metrics, {
    changes: counter("kvorum_example_changes_total", "Changes under --example-watch-prefix."),
  });

  const requests: Record<string, number> = {};
  host.intercept(({ api }) => ({
    finished() {
      requests[api] = (requests[api] ?? 0) + 1;
    },
  }));

  host.run("count changes", async () => {
    const etcd = localClient(host, "system");
    try {
      const prefix = host.flags["example-watch-prefix"];
      for await (const _change of etcd.watch({ prefix })) changes.add(1);
    } finally {
      etcd.close();
    }
  });

  const serveStats = (exchange: HttpExchange): void => {
    if (!isGet(exchange)) return;
    exchange.setHeader("Content-Type", "application/json");
    exchange.respond(200, `${JSON.stringify({ requests, changes: changes.value })}\n`);
  };
  host.serveHttp("/example/stats", serveStats, { access: "user" });
}
