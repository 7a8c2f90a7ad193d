import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { type Destination, openSource, type Source } from "../destination/destination.ts";
import { UnreadableError } from "../errors.ts";

export class MemoryDestination implements Destination {
  readonly url = "memory:";
  readonly objects = new Map<string, Buffer>();
  /** Names to omit from the listing, to simulate an eventually consistent server. */
  readonly unlisted = new Set<string>();
  readonly unreadable = new Set<string>();

  async list() {
    return [...this.objects]
      .filter(([name]) => !this.unlisted.has(name))
      .map(([name, bytes]) => ({ name, sizeBytes: bytes.length }));
  }

  async read(name: string, offset: number, length: number) {
    if (this.unreadable.has(name)) throw new UnreadableError(name, "403");
    return this.objects.get(name)?.subarray(offset, offset + length) ?? null;
  }

  async create(name: string, source: Source) {
    if (this.objects.has(name)) return false;
    this.objects.set(name, await buffer(Readable.from(openSource(source))));
    return true;
  }

  async remove(name: string) {
    this.objects.delete(name);
  }

  close(): void {}
}
