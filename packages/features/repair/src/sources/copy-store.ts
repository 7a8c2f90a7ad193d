import { join } from "node:path";
import type { Session } from "@kvorum/feature-kit/command";
import { LMDB_FILE, NodeFileSystem, type ReadableFile, requireFreeSpace } from "@kvorum/storage";
import { runWork } from "../recover/long-work.ts";

const fileSystem = new NodeFileSystem();
const COPY_CHUNK_BYTES = 1 << 20;

export async function copyStore(
  session: Session,
  source: ReadableFile,
  directory: string,
): Promise<void> {
  const path = join(directory, LMDB_FILE);
  const sizeBytes = source.sizeBytes();
  requireFreeSpace(fileSystem, { path, sizeBytes });
  const target = fileSystem.open(path, "create");
  function* copy(): Generator<number, void> {
    const buffer = new Uint8Array(COPY_CHUNK_BYTES);
    for (let at = 0; at < sizeBytes; at += buffer.length) {
      target.write(at, source.read(at, buffer.length, buffer));
      yield at / sizeBytes;
    }
    target.sync();
  }
  await runWork(session, "copying the store", copy()).finally(() => target.close());
}
