/** Uploads a full snapshot. The manifest is written last, after both files have been read back. */

import { createHash } from "node:crypto";
import type { Archive } from "../archive/archive.ts";
import { BackupError } from "../errors.ts";
import type { Chunks } from "../format/encryption.ts";
import { encodeMetadata, type Manifest, type StoredFile } from "../format/metadata.ts";
import { fullDataName, manifestName } from "../format/names.ts";
import type { JobEnvironment } from "./environment.ts";
import type { FullUpload } from "./protocol.ts";

export async function uploadFull(
  environment: JobEnvironment,
  archive: Archive,
  upload: FullUpload,
): Promise<Manifest> {
  const { paths, fields } = upload;
  const existing = await archive.manifest(fields.chain, fields.index);
  if (existing !== null) return existing;
  const { contents, pack } = await environment.openSpooled(paths);
  const { revision } = contents.state;
  const manifest: Manifest = {
    ...fields,
    revision,
    chainStart: upload.chainStart ?? { index: fields.index, revision, timeMs: fields.timeMs },
    ...contents,
    db: await uploadFile(archive, fullDataName(fields, "db"), () => pack("db", fields.recipients)),
    v2: await uploadFile(archive, fullDataName(fields, "v2"), () => pack("v2", fields.recipients)),
  };
  await archive.checkFull(manifest);
  await archive.destination.create(manifestName(fields.chain, fields.index), [
    encodeMetadata(manifest),
  ]);
  return manifest;
}

async function uploadFile(
  { destination }: Archive,
  name: string,
  pack: () => Chunks,
): Promise<StoredFile> {
  const attempt = async (): Promise<StoredFile | null> => {
    const hash = createHash("sha256");
    let sizeBytes = 0;
    async function* stored() {
      for await (const chunk of pack()) {
        hash.update(chunk);
        sizeBytes += chunk.length;
        yield chunk;
      }
    }
    const isCreated = await destination.create(name, stored());
    return isCreated ? { sizeBytes, sha256: hash.digest("hex") } : null;
  };
  const created = await attempt();
  if (created !== null) return created;
  // An interrupted attempt left the file without a manifest.
  await destination.remove(name);
  const replaced = await attempt();
  if (replaced === null) throw new BackupError(`another member is writing ${name}`);
  return replaced;
}
