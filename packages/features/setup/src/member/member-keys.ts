/** Reports the public keys that the members use, so that `kvorum cert revoke` locks none of them out. */

import { statSync } from "node:fs";
import { keyIdOf } from "@kvorum/feature-kit";
import {
  memoizeLast,
  parseCaBundle,
  parseCertificate,
  pemCertificates,
  TlsInputError,
  watchFile,
} from "@kvorum/net";
import type { ExtensionHost, MemberReport, ServerConfig } from "@kvorum/server/extension";

export const MEMBER_KEYS_CALL = "/kvorum.Revocations/MemberKeys";

/** By member ID in hexadecimal. A member that does not report its keys is omitted. */
export type MemberKeys = { readonly [id: string]: readonly string[] };

/** The returned function returns null while one of the certificate files is unusable. */
export function localKeyIds({ clientTls, peerTls }: ServerConfig): () => string[] | null {
  const paths = [clientTls, peerTls].flatMap((files) => [files.certFile, files.clientCertFile]);
  const readers = [...new Set(paths)].filter((path) => path !== "").map(keyIdReader);
  return () => {
    const keyIds = readers.map((read) => read());
    return keyIds.every((keyId) => keyId !== null) ? keyIds : null;
  };
}

function keyIdReader(path: string): () => string | null {
  // A pipe cannot be read a second time.
  if (statSync(path, { throwIfNoEntry: false })?.isFile() === false) return () => null;
  const read = watchFile(path);
  const parse = memoizeLast((bytes: Buffer) =>
    keyIdOf(parseCertificate(pemCertificates(parseCaBundle({ name: path, bytes }))[0]!)),
  );
  return () => {
    try {
      return parse(read());
    } catch (error) {
      if (error instanceof TlsInputError) return null;
      throw error;
    }
  };
}

export function serveMemberKeys(host: ExtensionHost): void {
  host.serveAdminCall(MEMBER_KEYS_CALL, async (): Promise<MemberKeys> => {
    const reports = await host.clusterStatus();
    return Object.fromEntries(reports.flatMap(reportedKeys));
  });
}

function reportedKeys(report: MemberReport): [string, string[]][] {
  if (report.state === "unsupported" || report.state === "unreachable") return [];
  const keyIds: unknown = Object(report.status.sections["revocations"]).keyIds;
  return Array.isArray(keyIds) ? [[report.member.ID.toString(16), keyIds.map(String)]] : [];
}
