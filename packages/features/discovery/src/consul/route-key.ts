import { SharedKey } from "@kvorum/server/extension";

/** The route table of the Consul API, for the permission test. */
export const CONSUL_ROUTES = new SharedKey<{ method: string; path: string }>("Consul route");
