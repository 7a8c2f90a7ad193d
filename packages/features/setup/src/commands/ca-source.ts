/** Selects the CA that a subcommand signs with. */

import { shellWord } from "@kvorum/base";
import { badArguments, type FlagSet, invalidInput } from "@kvorum/command-kit";
import type { Session } from "@kvorum/feature-kit/command";
import type { Certificate } from "@kvorum/net";
import { ClusterDirectory } from "../cluster/cluster-directory.ts";
import { loadCa, type StoredCa } from "../files/ca-files.ts";
import { expiryDate, type Validity } from "../x509/validity.ts";
import { pathFlag, safePath } from "./offline-run.ts";

/**
 * Returns the directory of `--dir`, or the CA of `--ca-cert` and `--ca-key`.
 * @param paths - without these flags, a cluster's directory that contains the first path is used
 */
export function caSource(
  flags: FlagSet,
  paths: readonly string[] = [],
): ClusterDirectory | StoredCa {
  if (flags.isChanged("cacert")) throw badArguments("use --ca-cert and --ca-key, not --cacert");
  const [certFile, keyFile] = [pathFlag(flags, "ca-cert"), flags.string("ca-key")];
  if (certFile === "" && keyFile === "") {
    const cluster = findCluster(flags, paths);
    if (cluster !== null) return cluster;
    throw badArguments("set --dir to the directory of kvorum init, or set --ca-cert and --ca-key");
  }
  if (certFile === "" || keyFile === "") {
    throw badArguments("--ca-cert and --ca-key must be set together");
  }
  if (flags.isChanged("dir")) throw badArguments("--dir cannot be combined with --ca-cert");
  return loadCa(certFile, keyFile, flags.string("ca-password-file"));
}

/** Returns the directory of `--dir`, or else the one around the first path, or else the default. */
export function findCluster(flags: FlagSet, paths: readonly string[]): ClusterDirectory | null {
  const enclosing = flags.isChanged("dir") ? null : ClusterDirectory.around(paths[0]);
  const path = enclosing === null ? pathFlag(flags, "dir") : safePath(enclosing);
  return flags.isChanged("dir") || ClusterDirectory.exists(path)
    ? new ClusterDirectory(path)
    : null;
}

/** Rejects a CA that is not valid now, and warns if it expires before a certificate that it signs. */
export function checkCaValidity(session: Session, { ca, path }: StoredCa, signed: Validity): void {
  const { notBeforeMs, notAfterMs } = ca.certificate;
  const nowMs = session.terminal.wallMs();
  if (nowMs < notBeforeMs) {
    throw invalidInput(`the CA ${path} is not valid yet; check this host's clock`);
  }
  const date = expiryDate(ca.certificate);
  const signer = ca.isRoot ? "" : ", with its issuer as --ca-cert";
  const advice = `renew it with "kvorum cert renew ${shellWord(path)}"${signer}`;
  if (notAfterMs < nowMs) throw invalidInput(`the CA ${path} expired on ${date}; ${advice}`);
  // A bundle may have both an expired certificate of an issuer and its renewal.
  const isExpired = (issuer: Certificate) => issuer.notAfterMs < nowMs;
  const expired = ca.chain.find(({ subject }) =>
    ca.chain.filter((one) => one.subject === subject).every(isExpired),
  );
  if (expired !== undefined) {
    session.note(
      `Warning: an issuer in ${path} expired on ${expiryDate(expired)}. Members and clients that trust only that certificate reject the new ones.`,
    );
  }
  if (notAfterMs < signed.notAfterMs) {
    session.note(`Warning: the CA expires on ${date}, before the new certificates; ${advice}.`);
  }
}
