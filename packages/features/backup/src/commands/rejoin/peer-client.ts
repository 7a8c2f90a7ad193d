/** Connects to peer ports as the member that a configuration file describes would. */

import { ValueError } from "@kvorum/base";
import { unreferencedTimers } from "@kvorum/base/system";
import { badArguments, CommandError, ExitCode } from "@kvorum/command-kit";
import type { MemberSettings } from "@kvorum/feature-kit/member-settings";
import { TlsInputError } from "@kvorum/net";
import { HttpPeerRequests } from "@kvorum/peer";
import {
  parseServerUrl,
  peerDialing,
  peerRouter,
  peerSourceAddress,
  type ServerConfig,
  TlsRejected,
  toProtocol,
  toServerConfig,
} from "@kvorum/server/settings";
import type { Member } from "@kvorum/store";
import type { Peers } from "./restored-member.ts";

const LIMITS = { timeoutMs: 5000 };

export function readPeerUrl(text: string): string {
  try {
    return parseServerUrl(text).text;
  } catch (error) {
    throw error instanceof ValueError ? badArguments(`--peer: ${error.message}`) : error;
  }
}

/** @param peerUrls - the member's advertised URLs, which may override those of the file. */
export function connectToPeers(
  { draft, hostPath }: MemberSettings,
  peerUrls: readonly string[],
): Peers & Disposable {
  const config = {
    ...toServerConfig(draft.settings),
    initialAdvertisePeerUrls: peerUrls.map((url) => parseServerUrl(url)),
  };
  let clusterId: bigint | null = null;
  let known: Member[] = [];
  const requests = new HttpPeerRequests({
    timers: unreferencedTimers,
    clusterId: () => clusterId,
    tls: dialingTls(config, hostPath),
    localAddress: peerSourceAddress(config),
    route: peerRouter(config, () => known),
  });
  return {
    async members(urls) {
      const found = await requests.members(urls, LIMITS);
      if (clusterId === null) {
        ({ clusterId } = found);
        known = found.members.map(({ ID, name, peerURLs, clientURLs, isLearner }) => ({
          id: ID,
          name,
          peerUrls: peerURLs,
          clientUrls: clientURLs,
          isLearner,
        }));
      }
      return found;
    },
    status: (url) => requests.status([url], LIMITS),
    [Symbol.dispose]: () => requests.close(),
  };
}

/** @throws CommandError if a certificate file is unusable. */
function dialingTls(config: ServerConfig, hostPath: MemberSettings["hostPath"]) {
  const { peerTls, discovery } = config;
  const onHost = (path: string) => (path === "" ? "" : (hostPath(path) ?? path));
  try {
    return peerDialing({
      files: {
        ...peerTls,
        certFile: onHost(peerTls.certFile),
        keyFile: onHost(peerTls.keyFile),
        clientCertFile: onHost(peerTls.clientCertFile),
        clientKeyFile: onHost(peerTls.clientKeyFile),
        trustedCaFile: onHost(peerTls.trustedCaFile),
      },
      isSelfSigned: peerTls.autoTls && peerTls.certFile === "",
      // The member logs the cipher suites that it ignores.
      protocol: toProtocol(config, { warn() {} }),
      domain: discovery.srvDomain === "" ? null : { name: discovery.srvDomain, isHostEnough: true },
    });
  } catch (error) {
    if (!(error instanceof TlsInputError || error instanceof TlsRejected)) throw error;
    throw new CommandError(ExitCode.Error, `--config-file: peer TLS: ${error.message}`, error);
  }
}
