/** The contents of the folders that are handed to members and clients. None contains a CA's key. */

import { resolve } from "node:path";
import { shellWord } from "@kvorum/base";
import type { Folder } from "../files/file-batch.ts";
import { certificatePem, generatePassword, keyPem } from "../files/pem-files.ts";
import { type Ca, type Identity, isSelfSigned } from "../x509/ca.ts";
import { encodePkcs12 } from "../x509/pkcs12.ts";
import type { Validity } from "../x509/validity.ts";
import { endpointsOf, type Member } from "./inventory.ts";
import { CONFIG_FILE } from "./layout.ts";
import { type MemberPlan, memberConfig } from "./member-config.ts";
import { isLoopback, isUnspecified } from "./names.ts";

export interface ClusterCas {
  readonly client: Ca;
  readonly peer: Ca;
}

const LOOPBACK_NAMES = ["localhost", "127.0.0.1", "::1"];

export async function memberFolder(
  plan: MemberPlan,
  cas: ClusterCas,
  validity: Validity,
): Promise<Folder> {
  const { name, host } = plan.member;
  // Peers behind the same NAT see the listening address as the source of a connection.
  const hosts = plan.listen === null || isUnspecified(plan.listen) ? [host] : [host, plan.listen];
  const issue = (ca: Ca, otherHosts: readonly string[]) =>
    ca.issue({ label: name, commonName: null, hosts: [...hosts, ...otherHosts] }, validity);
  const server = await issue(cas.client, [...plan.inventory.alternativeNames, ...LOOPBACK_NAMES]);
  // A peer's certificate must name its source address, which is 127.0.0.1 for all of 127.0.0.0/8.
  const peer = await issue(cas.peer, isLoopback(host) ? LOOPBACK_NAMES : []);
  return {
    [CONFIG_FILE]: memberConfig(plan),
    "ca.crt": certificatePem(cas.client.certificate),
    "peer-ca.crt": certificatePem(cas.peer.certificate),
    ...identityFiles("server", server, cas.client),
    ...identityFiles("peer", peer, cas.peer),
  };
}

/** Returns `NAME.crt` and `NAME.key`. Intermediate CAs follow the certificate in its file. */
export function identityFiles(name: string, { certificate, key }: Identity, issuer: Ca): Folder {
  const chain = [certificate, ...issuer.chain.filter((ca) => !isSelfSigned(ca))];
  return { [`${name}.crt`]: certificatePem(...chain), [`${name}.key`]: keyPem(key) };
}

export function pkcs12Files(
  name: string,
  identity: Identity,
): { [name: string]: string | Uint8Array } {
  const password = generatePassword();
  return {
    [`${name}.p12`]: encodePkcs12(identity, password),
    [`${name}.p12.password`]: `${password}\n`,
  };
}

export interface ClientPlan {
  readonly name: string;
  /** The path that the folder will have. */
  readonly path: string;
  /** Empty if the endpoints are unknown. */
  readonly members: readonly Member[];
}

export function clientFolder(
  { name, path, members }: ClientPlan,
  identity: Identity,
  ca: Ca,
): Folder {
  const file = (base: string) => shellWord(resolve(path, base));
  const env = [
    "# Source this file to configure etcdctl and kvorum.",
    ...(members.length === 0 ? [] : [endpointsLine(members)]),
    `export ETCDCTL_CACERT=${file("ca.crt")}`,
    `export ETCDCTL_CERT=${file(`${name}.crt`)}`,
    `export ETCDCTL_KEY=${file(`${name}.key`)}`,
  ];
  return {
    ...identityFiles(name, identity, ca),
    "ca.crt": certificatePem(...ca.chain),
    env: `${env.join("\n")}\n`,
  };
}

/** Replaces the endpoints in the text of an `env` file, and keeps all other lines. */
export function withEndpoints(env: string, members: readonly Member[]): string {
  return env.replace(/^export ETCDCTL_ENDPOINTS=.*$/m, () => endpointsLine(members));
}

function endpointsLine(members: readonly Member[]): string {
  return `export ETCDCTL_ENDPOINTS=${shellWord(endpointsOf(members))}`;
}
