/**
 * Every key that the cluster's directory knows. `ca/issued` and `ca/revoked` have one file of
 * certificates for each key, so that a key is still known after its folder has been given away.
 */

import { X509Certificate } from "node:crypto";
import { join, parse } from "node:path";
import { keyFileName, keyFilesIn, keyIdOf, REVOKED_KEYS_FOLDER } from "@kvorum/feature-kit/command";
import { type Certificate, TlsInputError } from "@kvorum/net";
import { FileBatch } from "../files/file-batch.ts";
import { certificatePem, readCertificates } from "../files/pem-files.ts";
import { isCa } from "../x509/ca.ts";
import type { ClusterDirectory } from "./cluster-directory.ts";
import { ISSUED_KEYS_FOLDER } from "./layout.ts";

export interface KnownKey {
  readonly keyId: string;
  /** The name of the client or member. */
  readonly name: string;
  /** All known certificates of the key. The first one expires last. */
  readonly certificates: readonly [Certificate, ...Certificate[]];
  /** The certificate files in the folders of members and clients. */
  readonly files: readonly string[];
  /** One of `files`, or else the key's file in `ca`. */
  readonly path: string;
  readonly isRevoked: boolean;
}

interface Sighting {
  readonly name: string;
  readonly path: string;
  readonly certificate: Certificate;
}

/** @param outside - more certificate files, which are not in the directory */
export function knownKeys(cluster: ClusterDirectory, outside: readonly string[] = []): KnownKey[] {
  const revoked = keyFilesIn(join(cluster.path, REVOKED_KEYS_FOLDER));
  const recorded = [...revoked, ...keyFilesIn(join(cluster.path, ISSUED_KEYS_FOLDER))].flatMap(
    ({ name, path }) => readCertificates(path).map((certificate) => ({ name, path, certificate })),
  );
  const inFolders = [
    ...cluster.certificateFiles(),
    ...cluster.replacedCertificateFiles(),
    ...outside,
  ]
    .flatMap(readLeaf)
    .filter(({ certificate }) => !isCa(certificate))
    .map((file) => ({ ...file, name: holderOf(file.path, file.certificate) }));
  const byKey = (list: Sighting[]) => Map.groupBy(list, ({ certificate }) => keyIdOf(certificate));
  const filesByKey = byKey(inFolders);
  const revokedIds = new Set(revoked.map(({ keyId }) => keyId));
  return [...byKey([...recorded, ...inFolders])].map(([keyId, sightings]) => {
    const files = filesByKey.get(keyId)?.map(({ path }) => path) ?? [];
    const { name, path } = sightings[0]!;
    const certificates = latestFirst(sightings.map(({ certificate }) => certificate));
    const isRevoked = revokedIds.has(keyId);
    return { keyId, name, certificates, files, path: files[0] ?? path, isRevoked };
  });
}

/** Skips an unusable file, such as a copy in DER that an operator has added. */
function readLeaf(path: string): { path: string; certificate: Certificate }[] {
  try {
    return [{ path, certificate: readCertificates(path)[0] }];
  } catch (error) {
    if (error instanceof TlsInputError) return [];
    throw error;
  }
}

/** Returns the name that a certificate file stands for. A member's files are named after its ports. */
export function holderOf(path: string, { raw }: Certificate): string {
  const stem = parse(path).name;
  if (stem !== "server" && stem !== "peer") return stem;
  return /^OU=([\w.-]+)$/m.exec(new X509Certificate(raw).subject ?? "")?.[1] ?? stem;
}

function latestFirst(certificates: readonly Certificate[]): KnownKey["certificates"] {
  const distinct = new Map(certificates.map((one) => [one.raw.toString("base64"), one]));
  const [first, ...others] = [...distinct.values()].sort((a, b) => b.notAfterMs - a.notAfterMs);
  return [first!, ...others];
}

type Recordable = Pick<KnownKey, "name" | "certificates">;

function record(batch: FileBatch, folder: string, { name, certificates }: Recordable): void {
  const path = join(folder, keyFileName(name, keyIdOf(certificates[0])));
  batch.putFile(path, certificatePem(...certificates));
}

export function recordIssued(batch: FileBatch, directory: string, key: Recordable): void {
  record(batch, join(directory, ISSUED_KEYS_FOLDER), key);
}

export function recordRevoked(batch: FileBatch, directory: string, key: Recordable): void {
  record(batch, join(directory, REVOKED_KEYS_FOLDER), key);
}

/** Adds the certificates that are only in the folders of members and clients, or in `outside`, to `ca/issued`. */
export function recordFolders(cluster: ClusterDirectory, outside: readonly string[] = []): void {
  const issued = keyFilesIn(join(cluster.path, ISSUED_KEYS_FOLDER));
  const counts = new Map(issued.map(({ keyId, path }) => [keyId, readCertificates(path).length]));
  using batch = new FileBatch();
  for (const key of knownKeys(cluster, outside)) {
    if (key.files.length > 0 && counts.get(key.keyId) !== key.certificates.length)
      recordIssued(batch, cluster.path, key);
  }
  batch.commit();
}
