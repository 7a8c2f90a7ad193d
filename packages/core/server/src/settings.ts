/** `@kvorum/server/settings`: reads and verifies a member's settings without starting it. */

export { peerRouter, peerSourceAddress } from "./cluster/peer-addresses.ts";
export { configFileRejection, flagNameRejection } from "./command/check-config-file.ts";
export { parseArguments } from "./config/command-line.ts";
export { parseConfigFile, readConfigText } from "./config/config-file.ts";
export { ConfigFileError } from "./config/config-file-error.ts";
export { adjustAdvertised } from "./config/default-host.ts";
export { SettingsDraft } from "./config/draft.ts";
export { applyEnvironment, applyOwnSettings } from "./config/environment.ts";
export { type ServerConfig, type TlsFiles, toServerConfig } from "./config/server-config.ts";
export { isSecureUrl, parseServerUrl, type ServerUrl } from "./config/server-url.ts";
export { listenersRejection } from "./config/start-checks.ts";
export { checkAllowedNames, checkRevocation, IdentityRejected } from "./tls/client-identity.ts";
export { createTls, TlsRejected, toProtocol } from "./tls/create-tls.ts";
export { peerDialing } from "./tls/peer-dialing.ts";
export { RevocationList } from "./tls/revocation-list.ts";
