/**
 * What filters and orders ask of a key at a revision. The index knows create_revision and version
 * of a key's newest revision; of older ones they stand in the record.
 */

import { etcdserverpb } from "@kvorum/proto";
import type { MvccStore } from "../mvcc/mvcc-store.ts";
import { RecordReader } from "../mvcc/record.ts";

type RangeRequest = etcdserverpb.RangeRequest;
const { SortTarget } = etcdserverpb;

export class FoundRevision {
  id = 0;
  main = 0;
  sub = 0;
  readonly #mvcc: MvccStore;
  readonly #record: RecordReader = new RecordReader();

  constructor(mvcc: MvccStore) {
    this.#mvcc = mvcc;
  }

  set(id: number, main: number, sub: number): this {
    this.id = id;
    this.main = main;
    this.sub = sub;
    return this;
  }

  get isNewest(): boolean {
    const { index } = this.#mvcc;
    return index.modRevision(this.id) === this.main && index.modSub(this.id) === this.sub;
  }

  get createRevision(): number {
    if (this.isNewest) return this.#mvcc.index.createRevision(this.id);
    return this.record().createRevision;
  }

  get version(): number {
    return this.isNewest ? this.#mvcc.index.version(this.id) : this.record().version;
  }

  /** Its record, valid until the next call on the backend. */
  record(): RecordReader {
    this.#record.read(this.#mvcc.recordAt(this.main, this.sub));
    return this.#record;
  }

  /** Do the filters of the request let it through? */
  passes(request: RangeRequest): boolean {
    const { main } = this;
    if (request.maxModRevision !== 0 && main > request.maxModRevision) return false;
    if (request.minModRevision !== 0 && main < request.minModRevision) return false;
    if (request.maxCreateRevision === 0 && request.minCreateRevision === 0) return true;
    const create = this.createRevision;
    if (request.maxCreateRevision !== 0 && create > request.maxCreateRevision) return false;
    return request.minCreateRevision === 0 || create >= request.minCreateRevision;
  }

  /** What MOD, CREATE and VERSION sort by. */
  sortNumber(target: number): number {
    if (target === SortTarget.MOD) return this.main;
    return target === SortTarget.CREATE ? this.createRevision : this.version;
  }
}
