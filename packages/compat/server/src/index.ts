export * from "@kvorum/server-core";
export { startServer } from "./start-server.ts";
