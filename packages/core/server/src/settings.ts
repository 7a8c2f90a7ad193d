/** `@kvorum/server-core/settings`: reads and verifies a member's settings without starting it. */

export { parseArguments } from "./config/command-line.ts";
export { parseConfigFile, readConfigText } from "./config/config-file.ts";
export { ConfigFileError } from "./config/config-file-error.ts";
export { adjustAdvertised } from "./config/default-host.ts";
export { SettingsDraft } from "./config/draft.ts";
export { applyEnvironment } from "./config/environment.ts";
export { type ServerConfig, type TlsFiles, toServerConfig } from "./config/server-config.ts";
export { isSecureUrl, type ServerUrl } from "./config/server-url.ts";
export { listenersRejection } from "./config/start-checks.ts";
export { checkAllowedNames, checkRevocation, IdentityRejected } from "./tls/client-identity.ts";
export { createTls, TlsRejected } from "./tls/create-tls.ts";
export { RevocationList } from "./tls/revocation-list.ts";
