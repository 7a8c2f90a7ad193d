/** Moves the files of revoked client keys to `revoked/NAME-1` and so on. */

import { existsSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import type { ClusterDirectory } from "../cluster/cluster-directory.ts";
import { pkcs12Files } from "../cluster/folders.ts";
import type { KnownKey } from "../cluster/key-register.ts";
import { ADMIN_FOLDER, CLIENTS_FOLDER, REVOKED_FOLDER } from "../cluster/layout.ts";
import { FileBatch, firstUnused } from "../files/file-batch.ts";
import { keyFileOf, readBytes, readCertificates, readKey } from "../files/pem-files.ts";
import { successorsOf } from "./administrator.ts";

/**
 * Returns a line for each change. A member's files stay, because a local member runs in its folder.
 * @param remaining - the keys in the directory that are not being revoked
 */
export function moveAside(
  cluster: ClusterDirectory,
  { name, files, certificates }: KnownKey,
  remaining: readonly KnownKey[],
  nowMs: number,
): string[] {
  const inUse = remaining.flatMap((key) => (key.isRevoked ? [] : key.files)).map(dirname);
  return files.flatMap((file) => {
    const folder = dirname(file);
    const isAdmin = folder === join(cluster.path, ADMIN_FOLDER);
    const isClient = dirname(folder) === join(cluster.path, CLIENTS_FOLDER);
    if (!(isAdmin || isClient) || !existsSync(file)) return [];
    const to = firstUnused((number) => join(cluster.path, REVOKED_FOLDER, `${name}-${number}`));
    using batch = new FileBatch();
    if (isClient && !inUse.includes(folder)) {
      batch.move(folder, to);
      batch.commit();
      return [`Moved ${folder} to ${to}.`];
    }
    const stem = file.replace(/\.crt$/, "");
    const own = ["key", "p12", "p12.password", "crt"].map((suffix) => `${stem}.${suffix}`);
    for (const path of own.filter(existsSync)) batch.move(path, join(to, basename(path)));
    const [successor] = isAdmin ? successorsOf(certificates[0].commonName, remaining, nowMs) : [];
    if (successor !== undefined) copyIdentity(batch, successor.path, file);
    batch.commit();
    return [
      `Moved ${stem}.* to ${to}.`,
      ...(successor ? [`${join(folder, "env")} now uses a copy of ${successor.path}.`] : []),
    ];
  });
}

function copyIdentity(batch: FileBatch, from: string, to: string): void {
  batch.putFile(keyFileOf(to), readBytes(keyFileOf(from)));
  batch.createCertificate(to, readBytes(from));
  const identity = { certificate: readCertificates(from)[0], key: readKey(keyFileOf(from)) };
  for (const [name, contents] of Object.entries(pkcs12Files(basename(to, ".crt"), identity)))
    batch.putFile(join(dirname(to), name), contents);
}
