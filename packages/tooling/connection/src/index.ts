/** Connects a command to a cluster, as etcdctl's flags and environment variables specify. */

export {
  type Connection,
  type ConnectionOptions,
  clientOptions,
  dialLimitMs,
  reachServer,
  readConnection,
  readCredentials,
  readTlsSettings,
  withSystemCas,
} from "./connection.ts";
