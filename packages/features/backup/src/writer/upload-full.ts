/** Uploads a full snapshot. The manifest is written last, after both files have been read back. */

import { createHash } from "node:crypto";
import { createReadStream, statSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { pipeline } from "node:stream";
import { constants, createGzip } from "node:zlib";
import { BboltReader, BboltView, EditedView, NodeFileSystem } from "@kvorum/storage";
import type { Archive } from "../archive/archive.ts";
import { BackupError } from "../errors.ts";
import { encrypt } from "../format/encryption.ts";
import { encodeMetadata, type Manifest, type Point, type StoredFile } from "../format/metadata.ts";
import { fullDataName, manifestName } from "../format/names.ts";
import { loadV2File } from "../format/v2-file.ts";
import { digestOf, openStore } from "../replay/state-digest.ts";

export interface FullUpload {
  /** Local files: the output of `snapshot save`, and the v2 store. */
  readonly paths: { readonly db: string; readonly v2: string };
  /** Null for the first snapshot of a chain. */
  readonly chainStart: Point | null;
  readonly fields: Omit<
    Manifest,
    "chainStart" | "revision" | "state" | "keysCount" | "databaseBytes" | "db" | "v2"
  >;
}

export async function uploadFull(archive: Archive, upload: FullUpload): Promise<Manifest> {
  const { paths, fields } = upload;
  const existing = await archive.manifest(fields.chain, fields.index);
  if (existing !== null) return existing;
  const contents = await inspect(paths);
  const { revision } = contents.state;
  const manifest: Manifest = {
    ...fields,
    revision,
    chainStart: upload.chainStart ?? { index: fields.index, revision, timeMs: fields.timeMs },
    ...contents,
    db: await uploadFile(archive, fullDataName(fields, "db"), paths.db, fields.recipients),
    v2: await uploadFile(archive, fullDataName(fields, "v2"), paths.v2, fields.recipients),
  };
  await archive.checkFull(manifest);
  await archive.destination.create(manifestName(fields.chain, fields.index), [
    encodeMetadata(manifest),
  ]);
  return manifest;
}

/**
 * Loads the files as a member would, so that the manifest describes exactly the data that is
 * uploaded.
 */
async function inspect(paths: FullUpload["paths"]) {
  const databaseBytes = statSync(paths.db).size;
  const file = new NodeFileSystem().open(paths.db, "read");
  try {
    const backend = new EditedView(new BboltView(new BboltReader(file)), {
      sizeBytes: databaseBytes,
    });
    loadV2File(await readFile(paths.v2), backend);
    const store = openStore(backend);
    return { state: digestOf(store), keysCount: store.keysCount, databaseBytes };
  } finally {
    file.close();
  }
}

async function uploadFile(
  { destination }: Archive,
  name: string,
  path: string,
  recipients: readonly string[],
): Promise<StoredFile> {
  const attempt = async (): Promise<StoredFile | null> => {
    const hash = createHash("sha256");
    let sizeBytes = 0;
    async function* stored() {
      const gzip = createGzip({ level: constants.Z_BEST_SPEED, chunkSize: 256 << 10 });
      // An error destroys the gzip stream, which makes the loop below throw.
      const compressed = pipeline(createReadStream(path), gzip, () => {});
      for await (const chunk of encrypt(compressed, recipients)) {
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
