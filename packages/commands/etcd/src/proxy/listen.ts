/** Listeners for the proxies, reusing the member's listener and TLS code. */

import type { Clock, Timers } from "@kvorum/base";
import type { Listen, ListenTls } from "@kvorum/proxy";
import { ClientListener, createTls, parseServerUrl } from "@kvorum/server";

const MAX_CONNECTIONS = 65_535;

export function listening(ports: { readonly clock: Clock; readonly timers: Timers }): Listen {
  return async ({ address, tls, log }) => {
    const url = parseServerUrl(`${tls === null ? "http" : "https"}://${address}`);
    const { client, expiries } = await createTls(tlsConfig(tls, url), log, ports);
    const listener = new ClientListener({
      address: {
        url: url.text,
        host: url.hostname === "localhost" ? "127.0.0.1" : url.hostname,
        port: Number(url.port),
        path: null,
      },
      maxConnections: MAX_CONNECTIONS,
      tls: client,
    });
    await listener.listen();
    return Object.assign(listener, { expiries });
  };
}

/** Builds a member configuration that contains only this listener. */
function tlsConfig(
  tls: ListenTls | null,
  url: ReturnType<typeof parseServerUrl>,
): Parameters<typeof createTls>[0] {
  const none = {
    certFile: "",
    keyFile: "",
    clientCertFile: "",
    clientKeyFile: "",
    trustedCaFile: "",
    crlFile: "",
    clientCertAuth: false,
    autoTls: false,
    allowedCommonNames: [],
    allowedHostnames: [],
    skipClientSanVerification: false,
  };
  return {
    dataDir: tls?.dataDir ?? "",
    listenPeerUrls: [],
    listenClientHttpUrls: [],
    listenMetricsUrls: [],
    listenClientUrls: [url],
    peerTls: none,
    clientTls:
      tls === null
        ? none
        : {
            ...none,
            certFile: tls.certFile,
            keyFile: tls.keyFile,
            trustedCaFile: tls.trustedCaFile,
            crlFile: tls.crlFile,
            clientCertAuth: tls.trustedCaFile !== "",
            autoTls: tls.autoTls,
          },
    selfSignedCertValidityYears: tls?.selfSignedCertValidityYears ?? 1,
    cipherSuites: tls?.cipherSuites ?? [],
    tlsMinVersion: tls?.minVersion ?? "TLS1.2",
    tlsMaxVersion: tls?.maxVersion ?? null,
  };
}
