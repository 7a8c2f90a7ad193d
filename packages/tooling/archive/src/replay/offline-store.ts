/**
 * A temporary store that is loaded from a full snapshot and then applies archived entries. It uses
 * the same applier as a member but has no timers, so a lease or v2 key expires only through an
 * archived entry.
 */

import { createHash } from "node:crypto";
import { createReadStream, createWriteStream } from "node:fs";
import { appendFile, mkdtemp, readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { createGunzip } from "node:zlib";
import { unreferencedTimers } from "@kvorum/base/system";
import { etcdserverpb } from "@kvorum/proto";
import {
  exportBbolt,
  importBbolt,
  LmdbBackend,
  NodeFileSystem,
  requireFreeSpace,
  v2Trailer,
} from "@kvorum/storage";
import type { ApplyOutcome, CommittedEntry, Store } from "@kvorum/store";
import { decrypt, requireIdentities } from "../format/encryption.ts";
import type { ApplySettings, Manifest, StateDigest } from "../format/metadata.ts";
import { fullDataName } from "../format/names.ts";
import { hashPassword } from "../format/redaction.ts";
import { loadV2File } from "../format/v2-file.ts";
import { SHARED_DISK_STEP_BYTES } from "../limits.ts";
import type { LoadOptions, ReplayState } from "./replay-state.ts";
import { digestOf, openStore } from "./state-digest.ts";
import { writeInSteps } from "./stepped-write.ts";

const fileSystem = new NodeFileSystem();
/** A store takes up to twice the space of the bbolt file from which it is built. */
const SPACE_FACTOR = 3;

export class OfflineStore implements ReplayState {
  readonly full: Manifest;
  readonly backend: LmdbBackend;
  /** Called after each entry that `apply` applies or skips. */
  onApplied: ((store: Store, outcome: ApplyOutcome) => void) | null = null;
  readonly #directory: string;
  #store: Store;
  #settings: ApplySettings | null;

  /** @throws ObjectError if a file of the snapshot is missing or corrupt. */
  static async load(options: LoadOptions): Promise<OfflineStore> {
    const { full, settings, sharesDisk } = options;
    const directory = await mkdtemp(join(options.workDirectory, "replay-"));
    try {
      const path = join(directory, "db");
      requireFreeSpace(fileSystem, { path, sizeBytes: SPACE_FACTOR * full.databaseBytes });
      await unpack(options, "db", path);
      await unpack(options, "v2", join(directory, "v2"));
      const v2 = await readFile(join(directory, "v2"));
      const ports = { directory, fileSystem, timers: unreferencedTimers };
      const commitBytes = sharesDisk ? SHARED_DISK_STEP_BYTES : undefined;
      await importBbolt({
        ...ports,
        path,
        commitBytes,
        amend: (backend) => loadV2File(v2, backend),
      });
      await rm(path);
      // Failures are reported through `flush`.
      const backend = LmdbBackend.open({ ...ports, isSynced: false, onFailure() {} });
      return new OfflineStore(full, backend, directory, settings);
    } catch (error) {
      await rm(directory, { recursive: true, force: true });
      throw error;
    }
  }

  private constructor(
    full: Manifest,
    backend: LmdbBackend,
    directory: string,
    settings: ApplySettings | null,
  ) {
    this.full = full;
    this.backend = backend;
    this.#directory = directory;
    this.#settings = settings;
    this.#store = this.#open();
  }

  /**
   * The current store. Do not keep a reference, because the store is replaced when a segment has
   * different apply settings.
   */
  get store(): Store {
    return this.#store;
  }
  get index(): number {
    return this.#store.appliedIndex;
  }
  get revision(): number {
    return this.#store.revision;
  }

  digest(): StateDigest {
    return digestOf(this.#store);
  }

  async apply(
    entries: readonly CommittedEntry[],
    settings: ApplySettings,
    isDone: () => boolean,
  ): Promise<void> {
    if (JSON.stringify(settings) !== JSON.stringify(this.#settings)) {
      this.#settings = settings;
      this.#store = this.#open();
    }
    const store = this.#store;
    // The work directory may be on the member's disk, which must not fill up.
    const sizeBytes = entries.reduce((sum, { data }) => sum + 2 * (data?.length ?? 0), 0);
    requireFreeSpace(fileSystem, { path: this.backend.path, sizeBytes });
    for (const entry of entries) {
      if (isDone()) break;
      const outcome = store.apply(entry, { nowMs: 0 });
      this.onApplied?.(store, outcome);
      if (outcome.confChange === null) continue;
      const idsOf = (isLearner: boolean) =>
        store.members.list.filter((member) => member.isLearner === isLearner).map(({ id }) => id);
      store.setConfState({ voters: idsOf(false), learners: idsOf(true) });
    }
    await this.#settle();
  }

  /** Clears the alarms, which belong to the old members, and commits everything. */
  async finish(): Promise<void> {
    const { alarms } = this.#store;
    for (const alarm of alarms.list(etcdserverpb.AlarmType.NONE)) alarms.deactivate(alarm);
    await this.#settle();
  }

  /** Writes a file in the format of `etcdctl snapshot save`. `path` must not exist. */
  async exportSnapshot(path: string, signal?: AbortSignal): Promise<void> {
    {
      using view = this.backend.openView();
      await exportBbolt({ view, fileSystem, path, timers: unreferencedTimers, signal });
      for (const chunk of v2Trailer(view)) await appendFile(path, chunk);
    }
    const hash = createHash("sha256");
    for await (const chunk of createReadStream(path)) hash.update(chunk);
    await appendFile(path, hash.digest(), { flush: true });
  }

  async close(): Promise<void> {
    try {
      await this.backend.close();
    } finally {
      await rm(this.#directory, { recursive: true, force: true });
    }
  }

  #open(): Store {
    return openStore(this.backend, { ...this.#settings, passwordHasher: { hash: hashPassword } });
  }

  /** Completes the background work that a member would do. */
  async #settle(): Promise<void> {
    const store = this.#store;
    while (store.runCompactionSlice()) {
      if (this.backend.pendingOperations > 100_000) await this.#flush();
    }
    while (store.keyspace.hasLeftovers) store.keyspace.deleteLeftovers(10_000);
    await this.#flush();
  }

  #flush(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.backend.flush((error) => (error === null ? resolve() : reject(error)));
    });
  }
}

/**
 * Downloads and unpacks a snapshot file. The download finishes before decoding starts, so that
 * corruption is not mistaken for a wrong private key.
 */
async function unpack(
  { archive, full, onBytes, sharesDisk }: LoadOptions,
  part: "db" | "v2",
  path: string,
): Promise<void> {
  const name = fullDataName(full, part);
  const isEncrypted = full.recipients.length > 0;
  if (isEncrypted) requireIdentities(name, archive.identities);
  const stored = `${path}.stored`;
  async function* download() {
    for await (const chunk of archive.fullData(full, part)) {
      onBytes(chunk.length);
      yield chunk;
    }
  }
  const save = (file: string) => (chunks: AsyncIterable<Uint8Array>) =>
    sharesDisk ? writeInSteps(file, chunks) : pipeline(chunks, createWriteStream(file));
  await save(stored)(download());
  const chunks = createReadStream(stored);
  const source = isEncrypted ? decrypt(name, chunks, archive.identities) : chunks;
  await pipeline(source, createGunzip(), save(path));
  await rm(stored);
}
