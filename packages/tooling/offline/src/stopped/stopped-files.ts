/** Read-only access to the files of a stopped member, any of which may be corrupt or missing. */

import { shellWord } from "@kvorum/base";
import { CommandError, ExitCode } from "@kvorum/command-kit";
import {
  type DataLayout,
  dataLayout,
  type FileSystem,
  NodeFileSystem,
  type OpenFile,
  readIdentity,
  tryLockForReading,
  Wal,
} from "@kvorum/storage";

export class RunningMemberError extends CommandError {
  constructor() {
    super(ExitCode.Error, "a member is running on this data directory; stop it first");
  }
}

export class StoppedFiles implements Disposable {
  readonly fileSystem: FileSystem;
  readonly layout: DataLayout;
  readonly hasSeparateWal: boolean;
  readonly #opened: OpenFile[] = [];
  #store: OpenFile | null = null;
  #lock: { close(): void } | null = null;

  constructor(path: string, separateWal: string, fileSystem: FileSystem = new NodeFileSystem()) {
    this.fileSystem = fileSystem;
    this.layout = dataLayout(path, separateWal);
    this.hasSeparateWal = separateWal !== "";
  }

  /** Prevents the member from starting. @throws RunningMemberError */
  lock(): void {
    this.#lock = tryLockForReading(this.fileSystem, this.layout);
    if (this.#lock === null) throw new RunningMemberError();
  }

  /** The program whose store is in the directory. Null if there is no store. */
  get format(): "kvorum" | "go" | null {
    const { fileSystem, layout } = this;
    const own = fileSystem.status(layout.lmdbFile);
    if (!own?.sizeBytes && fileSystem.status(layout.bboltFile) !== null) return "go";
    return own === null ? null : "kvorum";
  }

  /** Whether Go etcd wrote the directory. Without a store, only Kvorum's own files show that. */
  get isGo(): boolean {
    const { fileSystem, layout, format } = this;
    if (format !== null) return format === "go";
    const isOwn =
      fileSystem.status(layout.lockFile) !== null || readIdentity(fileSystem, layout.path) !== null;
    return !isOwn && this.hasWal;
  }

  /** Opens a file for reading until this object is disposed. */
  open(path: string): OpenFile {
    this.#opened.push(this.fileSystem.open(path, "read"));
    return this.#opened.at(-1)!;
  }

  get hasWal(): boolean {
    return Wal.exists({ fileSystem: this.fileSystem, directory: this.layout.walDirectory });
  }

  /** Kvorum's store. Null if it is missing or empty. */
  get store(): OpenFile | null {
    const { fileSystem, layout } = this;
    if (this.#store === null && fileSystem.status(layout.lmdbFile)?.sizeBytes)
      this.#store = this.open(layout.lmdbFile);
    return this.#store;
  }

  /** The flags that select these files, quoted for a shell. */
  get flags(): string {
    const { path, walDirectory } = this.layout;
    const wal = this.hasSeparateWal ? ` --wal-dir ${shellWord(walDirectory)}` : "";
    return `--data-dir ${shellWord(path)}${wal}`;
  }

  [Symbol.dispose](): void {
    for (const file of this.#opened) file.close();
    this.#lock?.close();
  }
}
