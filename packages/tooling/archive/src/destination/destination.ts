/** Where an archive is stored. Names are relative and use `/`. Objects are never modified. */

import { ObjectError } from "../errors.ts";
import { CHUNK_BYTES } from "../limits.ts";

export interface ListedObject {
  readonly name: string;
  readonly sizeBytes: number;
}

/** The direct children of a folder. All names are relative to the archive, and those of folders end with `/`. */
export interface FolderListing {
  readonly objects: ListedObject[];
  readonly folders: string[];
}

/** The contents of an object. A function is called again if an upload must start over. */
export type Source = readonly Uint8Array[] | (() => AsyncIterable<Uint8Array>);

export const openSource = (source: Source) => (typeof source === "function" ? source() : source);

/** Methods reject with an Error that names the cause if the destination is unavailable. */
export interface Destination {
  readonly url: string;
  /** Lists all objects, in any order. The listing may lag behind writes. */
  list(): Promise<ListedObject[]>;
  /**
   * Lists one folder. Only destinations whose full listing needs many requests have this method.
   * @param folder - ends with `/`, or is empty for the root.
   * @param after - omits the files of the folder up to this file name. Services differ in how they apply it.
   */
  listFolder?(folder: string, after?: string): Promise<FolderListing>;
  /**
   * Reads `length` bytes at `offset`, or fewer if the object ends first. Returns null if the object
   * does not exist. Rejects with an UnreadableError if access to this object is denied.
   */
  read(name: string, offset: number, length: number): Promise<Buffer | null>;
  /**
   * Stores an object atomically and durably. Returns false if it is known to exist already. That
   * includes an object that this call has stored with a request whose response was lost.
   */
  create(name: string, source: Source): Promise<boolean>;
  /** Removes an object. Also succeeds if the object does not exist. */
  remove(name: string): Promise<void>;
  close(): void;
}

/** @throws ObjectError if the object does not exist. */
export async function* chunksOf(
  destination: Pick<Destination, "read">,
  name: string,
): AsyncIterable<Buffer> {
  for (let offset = 0; ; offset += CHUNK_BYTES) {
    const chunk = await destination.read(name, offset, CHUNK_BYTES);
    if (chunk === null) throw new ObjectError(name, "is missing");
    yield chunk;
    if (chunk.length < CHUNK_BYTES) return;
  }
}
