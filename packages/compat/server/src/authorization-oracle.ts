export * from "@kvorum/server-core/authorization-oracle";
