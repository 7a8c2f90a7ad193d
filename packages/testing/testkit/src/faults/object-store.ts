/** An in-memory object store with conditional writes, latency and faults. */

import type { SimulatedProcess } from "./process.ts";
import type { FaultWorld, Range } from "./world.ts";

interface Listed {
  readonly name: string;
  readonly sizeBytes: number;
}

/** Methods reject during an outage. A write that rejects may still take effect. */
export interface ObjectStoreClient {
  list(): Promise<Listed[]>;
  /** Lists the direct children of a folder whose file names sort after `after`. */
  listFolder(folder: string, after?: string): Promise<{ objects: Listed[]; folders: string[] }>;
  /** Returns null if the object does not exist. */
  read(name: string, offset: number, length: number): Promise<Buffer | null>;
  /** Returns false if the object exists. */
  create(name: string, source: AsyncIterable<Uint8Array> | Iterable<Uint8Array>): Promise<boolean>;
  remove(name: string): Promise<void>;
}

type Fault = "outage" | "delays" | "lagging listing" | "lost responses";

const LATENCY: Range = [1, 40];
/** How late a delayed write takes effect, and how long a lagging listing omits an object. */
const DELAY: Range = [100, 8000];

/** Each method that starts a lasting fault returns a function that heals it. */
export class FaultyObjectStore {
  /** The current contents. A test may read them directly. */
  objects = new Map<string, Buffer>();
  /** Called before a client removes an existing object. */
  onRemove: (name: string) => void = () => {};
  /** Called before a new object is stored. */
  onCreate: (name: string) => void = () => {};
  readonly #world: FaultWorld;
  readonly #faults = new Set<Fault>();
  readonly #unlistedUntilMs = new Map<string, number>();

  constructor(world: FaultWorld) {
    this.#world = world;
  }

  /** Every request fails. */
  startOutage(): () => void {
    return this.#start("outage");
  }

  /** Writes are slow, and some time out before they take effect. */
  delayWrites(): () => void {
    return this.#start("delays");
  }

  /** Some writes take effect but report that the object exists, as after a retry by the client. */
  loseResponses(): () => void {
    return this.#start("lost responses");
  }

  /** New objects can be read before they are listed. */
  lagListing(): () => void {
    return this.#start("lagging listing");
  }

  /** Shows an empty store, like the directory under a missing mount. Objects written to it vanish. */
  unmount(): () => void {
    const mounted = this.objects;
    this.objects = new Map();
    this.#world.note("store: unmounted");
    return () => {
      this.objects = mounted;
      this.#world.note("store: mounted");
    };
  }

  lose(name: string): void {
    this.#world.note(`store: lost ${name}`);
    this.objects.delete(name);
  }

  /** Changes one bit of an object. */
  corrupt(name: string): void {
    this.#world.note(`store: corrupted ${name}`);
    const bytes = Buffer.from(this.objects.get(name)!);
    if (bytes.length > 0) bytes[this.#world.random.below(bytes.length)]! ^= 1;
    this.objects.set(name, bytes);
  }

  /** Removes at least two bytes from the end of an object, and often all of them. */
  truncate(name: string): void {
    const bytes = this.objects.get(name)!;
    const { random } = this.#world;
    const length = Math.max(
      0,
      random.pick([0, bytes.length - 2, random.below(bytes.length + 1) - 2]),
    );
    this.#world.note(`store: truncated ${name} to ${length} bytes`);
    this.objects.set(name, bytes.subarray(0, length));
  }

  /** A request that is in flight when `process` is killed still takes effect. */
  connect(process: SimulatedProcess): ObjectStoreClient {
    const world = this.#world;
    const send = <Result>(execute: () => Result, isWrite = false) =>
      new Promise<Result>((resolve, reject) => {
        if (!process.isAlive) return;
        const isDelayed = isWrite && this.#faults.has("delays");
        const delayMs = world.between(isDelayed ? DELAY : LATENCY);
        if (isDelayed && world.random.chance(1, 4)) {
          process.timers.after(delayMs / 2, () => reject(new Error("the request timed out")));
        }
        world.time.after(delayMs, () => {
          if (!this.#faults.has("outage")) {
            const result = execute();
            if (process.isAlive) resolve(result);
          } else if (process.isAlive) reject(new Error("the store is unavailable"));
        });
      });
    return {
      list: () => send(() => this.#list()),
      listFolder: (folder, after = "") => send(() => this.#listFolder(folder, after)),
      read: (name, offset, length) =>
        send(() => this.objects.get(name)?.subarray(offset, offset + length) ?? null),
      create: async (name, source) => {
        const chunks: Uint8Array[] = [];
        for await (const chunk of source) chunks.push(chunk);
        return send(() => this.#create(process, name, Buffer.concat(chunks)), true);
      },
      remove: (name) => send(() => this.#remove(process, name), true),
    };
  }

  #start(fault: Fault): () => void {
    this.#faults.add(fault);
    this.#world.note(`store: start of ${fault}`);
    return () => {
      this.#faults.delete(fault);
      this.#world.note(`store: end of ${fault}`);
    };
  }

  #listFolder(folder: string, after: string) {
    const found = this.#list().filter(
      ({ name }) => name.startsWith(folder) && name > folder + after,
    );
    const folderOf = ({ name }: Listed) => name.slice(0, name.indexOf("/", folder.length) + 1);
    return {
      objects: found.filter((object) => folderOf(object) === ""),
      folders: [...new Set(found.map(folderOf))].filter((name) => name !== ""),
    };
  }

  #list(): Listed[] {
    return [...this.objects]
      .filter(([name]) => (this.#unlistedUntilMs.get(name) ?? 0) <= this.#world.nowMs)
      .map(([name, bytes]) => ({ name, sizeBytes: bytes.length }));
  }

  #create(process: SimulatedProcess, name: string, bytes: Buffer): boolean {
    if (this.objects.has(name)) return false;
    this.onCreate(name);
    this.#world.note(`${process.name}: created ${name}`);
    this.objects.set(name, bytes);
    if (this.#faults.has("lagging listing")) {
      this.#unlistedUntilMs.set(name, this.#world.nowMs + this.#world.between(DELAY));
    }
    return !(this.#faults.has("lost responses") && this.#world.random.chance(1, 2));
  }

  #remove(process: SimulatedProcess, name: string): void {
    if (!this.objects.has(name)) return;
    this.#world.note(`${process.name}: removed ${name}`);
    this.onRemove(name);
    this.objects.delete(name);
  }
}
