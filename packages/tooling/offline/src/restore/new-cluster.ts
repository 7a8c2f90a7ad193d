/**
 * The cluster that the restored members form. It is derived entirely from the flags. Members that
 * are restored separately therefore join the same cluster if they use the same file and the same
 * flags. docs/spec/apply.md 8.
 */

import { createHash } from "node:crypto";
import { lookup } from "node:dns/promises";
import {
  bootstrapRejection,
  deriveClusterId,
  deriveMemberId,
  type Member,
  type PeerUrl,
  parseInitialCluster,
  parseMemberUrls,
} from "@kvorum/store";
import { RestoreError } from "./restore-error.ts";

export interface ClusterFlags {
  readonly name: string;
  readonly initialCluster: string;
  readonly token: string;
  readonly peerUrls: readonly string[];
}

export interface NewCluster {
  readonly clusterId: bigint;
  /** ID of the member being restored. */
  readonly memberId: bigint;
  /** Sorted by ascending ID. */
  readonly members: readonly Member[];
}

/** @throws UrlError or RestoreError, with etcd's error message. */
export async function newCluster(flags: ClusterFlags): Promise<NewCluster> {
  const cluster = parseInitialCluster(flags.initialCluster);
  // Go etcd keeps the space after a comma as part of the name, so a script may pass it in --name.
  const localName = flags.name.trimStart();
  const peerUrls = parseMemberUrls(flags.peerUrls).map(splitUrl);
  const rejection = await bootstrapRejection(
    {
      name: localName,
      state: "new",
      peerUrls,
      cluster: new Map([...cluster].map(([name, urls]) => [name, urls.map(splitUrl)])),
    },
    async (hostname) => (await lookup(hostname)).address,
  );
  if (rejection !== null) throw new RestoreError(rejection);
  const sha1 = (bytes: Uint8Array): Uint8Array => createHash("sha1").update(bytes).digest();
  const members = [...cluster]
    .map(([name, urls]) => ({
      id: deriveMemberId({ peerUrls: urls, clusterToken: flags.token }, sha1),
      name,
      peerUrls: urls,
      clientUrls: [],
      isLearner: false,
    }))
    .sort((a, b) => (a.id < b.id ? -1 : 1));
  return {
    clusterId: deriveClusterId(
      members.map(({ id }) => id),
      sha1,
    ),
    memberId: members.find(({ name }) => name === localName)!.id,
    members,
  };
}

function splitUrl(text: string): PeerUrl {
  const [, scheme = "", host = ""] = /^([a-z]+):\/\/([^/]*)/.exec(text) ?? [];
  const colon = host.lastIndexOf(":");
  const hostname = (colon < 0 ? host : host.slice(0, colon)).replace(/^\[(.*)\]$/, "$1");
  return { scheme, hostname, port: colon < 0 ? "" : host.slice(colon + 1), text };
}
