import { Dispatcher } from "@kvorum/feature-kit";
import { localClient } from "@kvorum/feature-kit/local-client";
import type { ExtensionHost } from "@kvorum/server/extension";
import { counter, createMetrics, gauge } from "@kvorum/telemetry";
import { keepFailedHosts } from "../member/failed-hosts/keeper.ts";
import { declareListenerPort } from "../member/listener-ports.ts";
import { sharedCatalog } from "../member/shared-catalog.ts";
import type { Flags } from "./flags.ts";
import { BlockingQueries } from "./http/blocking.ts";
import { ConsulProtocol } from "./http/protocol.ts";
import { AgentIndex } from "./model/agent-index.ts";
import { IndexFloor } from "./model/index-floor.ts";
import { CONSUL_ROUTES } from "./route-key.ts";
import { agentRoutes } from "./routes/agent.ts";
import { agentReadRoutes } from "./routes/agent-reads.ts";
import { catalogRoutes } from "./routes/catalog.ts";
import { CatalogReader } from "./routes/catalog-reader.ts";
import { catalogWriteRoutes } from "./routes/catalog-writes.ts";
import { forceLeaveRoute } from "./routes/force-leave.ts";
import { kvRoutes } from "./routes/kv.ts";
import { memberRoutes } from "./routes/members.ts";
import { SessionRoutes } from "./routes/session.ts";
import { statusRoutes } from "./routes/status.ts";
import { txnRoutes } from "./routes/txn.ts";

export async function start(host: ExtensionHost<Flags>): Promise<void> {
  const metrics = createMetrics(host.metrics, {
    responses: counter("kvorum_consul_responses_total", "Responses of the Consul API.", "status"),
    sessions: gauge("kvorum_consul_sessions", "Sessions in the cluster."),
    waiting: gauge("kvorum_consul_blocking_queries", "Blocking queries that are waiting."),
  });
  const floor = new IndexFloor(host, localClient(host, "system"));
  const blocking = new BlockingQueries(host.timers, floor);
  metrics.waiting.readFrom(() => blocking.count);
  const reader = new CatalogReader(host, sharedCatalog(host), blocking, floor);
  keepFailedHosts(host, reader.view);
  const index = new AgentIndex(reader.view, host.flags["consul-id-scope"] === "cluster");
  const sessions = new SessionRoutes(host, reader, blocking);
  metrics.sessions.readFrom(() => sessions.table.size);
  const routes = [
    ...agentRoutes(reader, index),
    ...agentReadRoutes(reader, index),
    ...memberRoutes(host, reader),
    forceLeaveRoute(reader),
    ...catalogRoutes(reader),
    ...catalogWriteRoutes(reader),
    ...sessions.routes,
    ...txnRoutes(host),
    ...kvRoutes(host, blocking),
    ...statusRoutes(host),
  ];
  for (const route of routes) host.provide(CONSUL_ROUTES, route);
  const protocol = new ConsulProtocol(host, {
    routes,
    view: reader.view,
    onResponse: (status) => metrics.responses.child(String(status)).increment(),
  });
  const dispatcher = new Dispatcher(host, protocol);
  for (const { port } of host.flags["listen-consul-urls"]) declareListenerPort(host, Number(port));
  await host.serveHttpOn(host.flags["listen-consul-urls"], (exchange, _path, query) =>
    dispatcher.handle(exchange, query),
  );
}
