export { isServerAbsent } from "./absence.ts";
export { abortResponse } from "./http/abort-response.ts";
export {
  HttpClient,
  type HttpProxy,
  type HttpRequest,
  type HttpResponse,
  HttpTimeoutError,
  openTunnel,
  readBody,
} from "./http/http-client.ts";
export { ProxySettingError, proxyFor } from "./http/https-proxy.ts";
export { RequestPipeline } from "./http/request-pipeline.ts";
export { listening, listenTcp, type TcpAddress } from "./listen.ts";
export { MemberMonitor } from "./member-monitor.ts";
export { CachingResolver } from "./resolver/caching-resolver.ts";
export { listedNamesOfAddress, queryNamesOfAddress } from "./resolver/names-of-address.ts";
export { lookUpSrv, type SrvLookupOptions } from "./resolver/srv-lookup.ts";
export { namesBeyondHostsFile } from "./resolver/system-names.ts";
export { usableSource } from "./source-address.ts";
export { Alert, fatalAlertRecord, remoteAlertText, serverTrafficSecret } from "./tls/alerts.ts";
export { authorizeClient, clientCommonName } from "./tls/client-name.ts";
export { checkHost, connectTls, type TlsSettings, type TlsTarget } from "./tls/connect.ts";
export { secureContextOptions, type TlsProtocol } from "./tls/context.ts";
export { leafCertificate, parseCaBundle, privateKeyOf, TlsInputError } from "./tls/credentials.ts";
export {
  keepingLastValid,
  memoizeLast,
  type TlsPaths,
  watchFile,
  watchTlsFiles,
} from "./tls/files.ts";
export { servingLimitation } from "./tls/limitations.ts";
export { isIssuer } from "./tls/local-chain.ts";
export { normalizeTlsCredentials, type TlsCredentials } from "./tls/normalize.ts";
export {
  copyPeerCertificates,
  type PeerCopies,
  type PeerSocket,
  peerFromCopies,
  verifyPeer,
  withTlsPrefix,
} from "./tls/peer-chain.ts";
export { encodeCertificates, pemCertificates } from "./tls/pem.ts";
export { defaultCas, systemCas } from "./tls/system-cas.ts";
export { type Certificate, parseCertificate, parseName } from "./x509/certificate.ts";
export { CertificateError } from "./x509/certificate-error.ts";
export { DerError, DerValue, encodeDer, Tag } from "./x509/der.ts";
export { canonicalIp, formatIp } from "./x509/general-names.ts";
export { matchesHost } from "./x509/host-name.ts";
export { TrustStore } from "./x509/trust-store.ts";
export { type Chain, verifyChain } from "./x509/verify.ts";
