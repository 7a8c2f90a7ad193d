/** Converts the arguments, `--san` and `--adopt` of `kvorum cert renew` to the files to write. */

import { X509Certificate } from "node:crypto";
import { existsSync, realpathSync, statSync } from "node:fs";
import { basename, join } from "node:path";
import { badArguments, invalidInput } from "@kvorum/command-kit";
import { keyIdOf, type Session } from "@kvorum/feature-kit/command";
import { matchesHost } from "@kvorum/net";
import { namesOf } from "../check/report.ts";
import { ClusterDirectory, certificateFilesIn } from "../cluster/cluster-directory.ts";
import { knownKeys } from "../cluster/key-register.ts";
import { expecting, keyFileOf, readCertificates, readKey } from "../files/pem-files.ts";
import { KeyStates } from "../revocation/key-states.ts";
import { isCa, isForServers } from "../x509/ca.ts";
import type { CertificateFile } from "./renew-steps.ts";
import { type Step, sh } from "./steps.ts";

const EXPECTED = "a PEM certificate such as server.crt, or the folder of a member or client";

export function readFirst(path: string): CertificateFile {
  return { path, certificate: expecting(EXPECTED, () => readCertificates(path))[0] };
}

const isLeaf = ({ certificate }: CertificateFile) => !isCa(certificate);

/**
 * Reads the named files, and the certificates in the named folders other than CAs.
 * @param addsNames - whether to select only the server certificates of a folder
 */
export function namedTargets(paths: readonly string[], addsNames: boolean): CertificateFile[] {
  return paths.flatMap((path) => {
    if (!existsSync(path) || !statSync(path).isDirectory()) return [readFirst(path)];
    const cluster = ClusterDirectory.exists(path) ? new ClusterDirectory(path) : null;
    const all = cluster?.certificateFiles() ?? certificateFilesIn(path);
    const paths = addsNames ? all.filter((file) => basename(file) === "server.crt") : all;
    const files = paths.map(readFirst).filter(isLeaf);
    if (files.length > 0) return files;
    const kind = addsNames ? "server.crt" : "*.crt file of a member or client";
    throw invalidInput(`${path} has no ${kind}; name the certificate file`);
  });
}

/**
 * Returns the files that get new names. It adds their copies in the cluster's directory, which the
 * next renewal distributes.
 */
export function withCopies(
  files: readonly CertificateFile[],
  inCluster: readonly CertificateFile[],
): CertificateFile[] {
  for (const file of files) {
    if (isLeaf(file) && isForServers(file.certificate)) continue;
    throw invalidInput(`--san: ${file.path} is not the certificate of a server or peer`);
  }
  const isCopy = ({ certificate: { publicKey } }: CertificateFile) =>
    files.some(({ certificate }) => certificate.publicKey.raw.equals(publicKey.raw));
  return [...files, ...inCluster.filter(isCopy)];
}

export function withoutDuplicates(files: readonly CertificateFile[]): CertificateFile[] {
  return [...new Map(files.map((file) => [realpathSync(file.path), file])).values()];
}

/** Omits the revoked keys. A renewal has a new serial number, which no CRL lists. */
export async function withoutRevoked(
  session: Session,
  cluster: ClusterDirectory,
  files: readonly CertificateFile[],
): Promise<CertificateFile[]> {
  const states = await KeyStates.read(cluster);
  if (states.problems.length > 0 && files.some(isLeaf)) {
    const advice =
      "Nothing was renewed, because a key may be revoked. Copy an intact CRL to the member's folder.";
    throw invalidInput([...states.problems, advice].join("\n"));
  }
  const known = new Map(knownKeys(cluster).map((key) => [key.keyId, key]));
  const kept = files.filter(({ path, source = path, certificate }) => {
    const { certificates = [], isRevoked = false } = known.get(keyIdOf(certificate)) ?? {};
    const key = { certificates: [certificate, ...certificates] as const, isRevoked };
    const state = states.of(key, session.terminal.wallMs());
    if (state === "valid" || state === "expired") return true;
    session.note(`Skipped ${source}, because its key is ${state}.`);
    return false;
  });
  if (kept.length > 0) return kept;
  throw invalidInput("nothing was renewed; replace a revoked key with kvorum cert issue");
}

/** Pairs each of a host's certificates with the file in the member's folder that it replaces. */
export function adoptedTargets(
  paths: readonly string[],
  cluster: ClusterDirectory,
  name: string,
): CertificateFile[] {
  const { host } = cluster.member(name, "adopt");
  if (paths.length === 0) throw badArguments("--adopt needs the certificate files from the host");
  const peerCa = cluster.ca("peer").ca;
  return paths.map((path) => {
    const [certificate] = expecting("the host's PEM certificate", () => readCertificates(path));
    if (!matchesHost(certificate, host)) {
      throw invalidInput(`--adopt: ${path} is not valid for ${host}, the address of ${name}`);
    }
    const file = peerCa.hasIssued(certificate) ? "peer.crt" : "server.crt";
    const target = join(cluster.path, name, file);
    // The host's certificate lacks any name that --san added since the host last installed one.
    const keptNames = namesOf(readFirst(target).certificate);
    return { path: target, certificate, source: path, keptNames };
  });
}

/** Returns the step that completes a member's folder with the key of an adopted certificate. */
export function adoptedKeySteps(
  adopted: readonly CertificateFile[],
  inCluster: readonly CertificateFile[],
): Step[] {
  return adopted.flatMap(({ path, certificate }) => {
    const hasKey = (file: string) =>
      existsSync(keyFileOf(file)) &&
      new X509Certificate(certificate.raw).checkPrivateKey(readKey(keyFileOf(file)));
    if (hasKey(path)) return [];
    const original = inCluster.find(
      (file) =>
        file.certificate.publicKey.raw.equals(certificate.publicKey.raw) && hasKey(file.path),
    );
    const text = `${keyFileOf(path)} is not the host's key. Renewals do not need it, but kvorum cert check does.`;
    return original === undefined
      ? [{ text: `${text}\nReplace it with the key from the host.`, commands: [] }]
      : [
          {
            text: `${text} Replace it:`,
            commands: [sh`cp ${keyFileOf(original.path)} ${keyFileOf(path)}`],
          },
        ];
  });
}
