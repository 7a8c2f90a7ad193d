/** The `kvorum cert renew` command that `kvorum cert check` advises. */

import { dirname, join } from "node:path";
import { shellWord } from "@kvorum/base";
import type { Certificate } from "@kvorum/net";
import { ClusterDirectory } from "../cluster/cluster-directory.ts";
import { isCa } from "../x509/ca.ts";

export interface RenewalRequest {
  /** The member's name. */
  readonly member: string;
  readonly file: string;
  readonly certificate: Certificate;
  readonly newNames?: readonly string[];
}

/**
 * For a certificate from `kvorum init`, the command names the original in the cluster's directory.
 * A change to the host's copy alone would be lost at the next renewal.
 */
export function renewalAdvice({
  member,
  file,
  certificate,
  newNames = [],
}: RenewalRequest): string {
  const names = newNames.length === 0 ? "" : ` --san ${shellWord(newNames.join())}`;
  const command = (path: string) => `kvorum cert renew ${shellWord(path)}${names}`;
  if (ClusterDirectory.exists(join(dirname(file), ".."))) return `Run: ${command(file)}`;
  const issuer = Buffer.from(certificate.issuer, "hex").toString("latin1");
  const side = /Kvorum (client|peer) CA /.exec(issuer)?.[1];
  if (side === undefined) {
    return `On the host with the CA's key, run this with --ca-cert and --ca-key: ${command(file)}`;
  }
  const leaf = side === "peer" ? "peer.crt" : "server.crt";
  const original = isCa(certificate)
    ? join("ca", side === "peer" ? "peer-ca.crt" : "ca.crt")
    : join(member, leaf);
  return `Where you ran kvorum init, run: ${command(join("cluster", original))}`;
}
