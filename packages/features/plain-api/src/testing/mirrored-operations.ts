/**
 * Sends each random operation to one store through the plain API and to another through gRPC, and
 * asserts that the results agree. Both stores must start empty, so that their revisions match.
 */

import assert from "node:assert/strict";
import { isUtf8 } from "node:buffer";
import type { SeededRandom } from "@kvorum/base";
import * as pb from "@kvorum/proto/etcdserverpb";
import type { KeyValue } from "@kvorum/proto/mvccpb";
import type { RawClient } from "@kvorum/testkit";
import type { PlainClient, Received } from "@kvorum/testkit/features";

const KEYS = [
  "a",
  "a/",
  "a/b",
  "a//b",
  "a/b/c",
  "/a",
  "../a",
  "b c+%",
  "b?x=1#",
  "b\xff",
  "c\xc3\xa9",
];
const PREFIXES = ["a", "a/", "b", "/", "c\xc3"];
const VALUES = ["", "1", "2", "<b>\n", "\xff\x00"];

const bytesOf = (latin1: string): Buffer => Buffer.from(latin1, "latin1");
const escaped = (bytes: Buffer): string => bytes.toString("hex").replaceAll(/../g, "%$&");
const hex = (id: bigint) => (id === 0n ? null : id.toString(16).padStart(16, "0"));

function field(name: string, bytes: Uint8Array): object {
  const buffer = Buffer.from(bytes);
  return isUtf8(buffer)
    ? { [name]: `${buffer}` }
    : { [`${name}Base64`]: buffer.toString("base64") };
}

function entryOf({ key, value, modRevision, createRevision, version, lease }: KeyValue): object {
  const numbers = { revision: modRevision, createRevision, version };
  return { ...field("key", key), ...field("value", value), ...numbers, lease: hex(lease) };
}

/**
 * A request in both encodings, and a function that converts the gRPC response to the expected plain
 * API result.
 */
interface Pair<Response> {
  readonly json: object;
  readonly grpc: object;
  readonly resultOf: (response: Response) => unknown;
}

export class MirroredOperations {
  /** The HTTP statuses that have occurred. */
  readonly statuses = new Set<number>();
  readonly #api: PlainClient;
  readonly #reference: RawClient;
  readonly #random: SeededRandom;
  /** Includes revoked leases. */
  readonly #leases: bigint[] = [];
  #revision = 1;

  constructor(api: PlainClient, reference: RawClient, random: SeededRandom) {
    this.#api = api;
    this.#reference = reference;
    this.#random = random;
  }

  async step(): Promise<void> {
    const roll = this.#random.below(100);
    if (roll < 30) await this.#put();
    else if (roll < 45) await this.#get();
    else if (roll < 52) await this.#delete();
    else if (roll < 55) await this.#deleteRange();
    else if (roll < 68) await this.#list();
    else if (roll < 92) await this.#transact();
    else if (roll < 96) await this.#grant();
    else if (roll < 98) await this.#revoke();
    else await this.#compact();
  }

  async #put(): Promise<void> {
    const random = this.#random;
    const [key, value] = [this.#key(), bytesOf(random.pick(VALUES))];
    const lease = random.pick([0n, 0n, "keep", this.#lease()] as const);
    const { headers, compare } = await this.#condition(key);
    const query = lease === 0n ? "" : `&lease=${lease === "keep" ? lease : hex(lease)}`;
    const line = `PUT /keys/${escaped(key)}?previous=true${query}`;
    const plain = await this.#api.send(line, { headers, body: value });
    const leaseFields = lease === "keep" ? { ignoreLease: true } : { lease };
    const success = [{ requestPut: { key, value, prevKv: true, ...leaseFields } }];
    const response = await this.#mirror<pb.TxnResponse>(plain, "KV/Txn", { compare, success });
    if (response === null) return;
    if (!response.succeeded) return assert.equal(plain.status, 412, line);
    const { prevKv } = response.responses[0]!.responsePut!;
    assert.equal(plain.status, prevKv === null ? 201 : 200, line);
    assert.deepEqual(plain.json, {
      revision: this.#revision,
      lease: hex(lease === "keep" ? prevKv!.lease : lease),
      previous: prevKv && entryOf(prevKv),
    });
  }

  async #get(): Promise<void> {
    const [key, revision] = [this.#key(), this.#pastRevision()];
    const query = revision === 0 ? "" : `&revision=${revision}`;
    const plain = await this.#api.send(`GET /keys?key=${escaped(key)}${query}`);
    const response = await this.#mirror<pb.RangeResponse>(plain, "KV/Range", { key, revision });
    if (response === null) return;
    const [entry] = response.kvs;
    if (entry === undefined) return assert.equal(plain.json.code, "KeyNotFound");
    const { etag, "kvorum-version": version, "kvorum-lease": lease = null } = plain.headers;
    assert.deepEqual(
      [plain.bytes, etag, Number(version), lease],
      [Buffer.from(entry.value), `"${entry.modRevision}"`, entry.version, hex(entry.lease)],
    );
  }

  async #delete(): Promise<void> {
    const key = this.#key();
    const { headers, compare } = await this.#condition(key);
    const plain = await this.#api.send(`DELETE /keys/${escaped(key)}`, { headers });
    const success = [{ requestDeleteRange: { key } }];
    const response = await this.#mirror<pb.TxnResponse>(plain, "KV/Txn", { compare, success });
    if (!response!.succeeded) return assert.equal(plain.status, 412);
    const { deleted } = response!.responses[0]!.responseDeleteRange!;
    assert.deepEqual(plain.json, { revision: this.#revision, deleted });
  }

  async #deleteRange(): Promise<void> {
    const range = this.#range();
    const plain = await this.#api.send(`DELETE /range?prefix=${escaped(range.key)}`);
    const response = await this.#mirror<pb.DeleteRangeResponse>(plain, "KV/DeleteRange", range);
    assert.deepEqual(plain.json, { revision: this.#revision, deleted: response!.deleted });
  }

  async #list(): Promise<void> {
    const [range, revision] = [this.#range(), this.#pastRevision()];
    const query = `limit=${1 + this.#random.below(3)}${revision === 0 ? "" : `&revision=${revision}`}`;
    const line = `GET /range?prefix=${escaped(range.key)}&count=true&${query}`;
    let page = await this.#api.send(line);
    const response = await this.#mirror<pb.RangeResponse>(page, "KV/Range", { ...range, revision });
    if (response === null) return;
    const entries = [...page.json.entries];
    while (page.json.cursor !== null) {
      page = await this.#api.send(`${line}&cursor=${page.json.cursor}`);
      entries.push(...page.json.entries);
    }
    assert.deepEqual([entries, page.json.count], [response.kvs.map(entryOf), response.count], line);
  }

  async #transact(): Promise<void> {
    const { json, grpc, resultOf } = this.#transaction(2);
    const plain = await this.#api.send("POST /txn", { body: json });
    const response = await this.#mirror<pb.TxnResponse>(plain, "KV/Txn", grpc);
    if (response === null) return;
    const expected = { ...(resultOf(response) as object), revision: this.#revision };
    assert.deepEqual(plain.json, expected, JSON.stringify(json));
  }

  async #grant(): Promise<void> {
    const plain = await this.#api.send("POST /leases?ttl=1h");
    const ID = BigInt(`0x${plain.json.lease}`);
    const request = { ID, TTL: 3600 };
    const response = await this.#mirror<pb.LeaseGrantResponse>(plain, "Lease/LeaseGrant", request);
    assert.equal(plain.json.ttl, response!.TTL);
    this.#leases.push(ID);
  }

  async #revoke(): Promise<void> {
    const ID = this.#lease() || 1n;
    await this.#mirror(await this.#api.send(`DELETE /leases/${hex(ID)}`), "Lease/LeaseRevoke", {
      ID,
    });
  }

  async #compact(): Promise<void> {
    const body = { revision: Math.max(1, this.#revision - 4) };
    await this.#mirror(
      await this.#api.send("POST /rpc/kv/compaction", { body }),
      "KV/Compact",
      body,
    );
  }

  /**
   * Returns the response of the reference gRPC store, or null if both stores failed with the same
   * message.
   */
  async #mirror<Response extends { header: pb.ResponseHeader | null }>(
    plain: Received,
    method: string,
    request: object,
  ): Promise<Response | null> {
    this.statuses.add(plain.status);
    const response = await this.#reference
      .invoke<Response>(method, request)
      .catch((error: Error) => {
        assert.ok(
          error.message.endsWith(` ${plain.json?.detail}`),
          `${error.message}: ${plain.text}`,
        );
        return null;
      });
    if (response === null) return null;
    this.#revision = response.header!.revision;
    assert.equal(plain.headers["kvorum-revision"], String(this.#revision), plain.text);
    return response;
  }

  async #condition(key: Buffer): Promise<{ headers: Record<string, string>; compare: object[] }> {
    const { EQUAL, GREATER } = pb.CompareResult;
    const compare = (result: number, revision: number) => [
      { key, target: pb.CompareTarget.MOD, result, modRevision: BigInt(revision) },
    ];
    const { kvs } = await this.#reference.invoke<pb.RangeResponse>("KV/Range", { key });
    const tag = (kvs[0]?.modRevision ?? 1) + this.#random.below(2);
    return this.#random.pick<{ headers: Record<string, string>; compare: object[] }>([
      { headers: {}, compare: [] },
      { headers: {}, compare: [] },
      { headers: { "if-match": `W/"1", "999999", "${tag}"` }, compare: compare(EQUAL, tag) },
      { headers: { "if-match": "*" }, compare: compare(GREATER, 0) },
      { headers: { "if-none-match": "*" }, compare: compare(EQUAL, 0) },
    ]);
  }

  #transaction(depth: number): Pair<pb.TxnResponse> {
    const some = <Item>(create: () => Item) =>
      Array.from({ length: this.#random.below(3) }, create);
    const tests = some(() => this.#comparison());
    const [success, failure] = [0, 1].map(() => some(() => this.#operation(depth)));
    const encode = (side: "json" | "grpc") =>
      [tests, success!, failure!].map((pairs) => pairs.map((pair) => pair[side]));
    const [json, grpc] = [encode("json"), encode("grpc")];
    return {
      json: { if: json[0], do: json[1], else: json[2] },
      grpc: { compare: grpc[0], success: grpc[1], failure: grpc[2] },
      resultOf: ({ succeeded, responses }) => ({
        succeeded,
        results: responses.map((one, i) => (succeeded ? success : failure)![i]!.resultOf(one)),
      }),
    };
  }

  #comparison(): Omit<Pair<never>, "resultOf"> {
    const random = this.#random;
    const { CREATE, LEASE, MOD, VALUE, VERSION } = pb.CompareTarget;
    const { EQUAL, GREATER, LESS, NOT_EQUAL } = pb.CompareResult;
    const [is, result] = random.pick([
      ["=", EQUAL],
      ["!=", NOT_EQUAL],
      ["<", LESS],
      [">", GREATER],
    ]);
    const [key, value, lease] = [this.#key(), bytesOf(random.pick(VALUES)), this.#lease()];
    const [revision, version] = [this.#pastRevision(), random.below(3)];
    const [json, grpc] = random.pick<[object, object]>([
      [field("value", value), { target: VALUE, value }],
      [{ revision }, { target: MOD, modRevision: BigInt(revision) }],
      [{ createRevision: revision }, { target: CREATE, createRevision: BigInt(revision) }],
      [{ version }, { target: VERSION, version: BigInt(version) }],
      [{ lease: hex(lease) }, { target: LEASE, lease }],
    ]);
    return { json: { ...field("key", key), is, ...json }, grpc: { key, result, ...grpc } };
  }

  #operation(depth: number): Pair<pb.ResponseOp> {
    const [key, range] = [this.#key(), this.#range()];
    const value = bytesOf(this.#random.pick(VALUES));
    const entries = ({ responseRange }: pb.ResponseOp) => responseRange!.kvs.map(entryOf);
    if (depth > 1 && this.#random.chance(1, 6)) {
      const { json, grpc, resultOf } = this.#transaction(depth - 1);
      return {
        json: { transaction: json },
        grpc: { requestTxn: grpc },
        resultOf: ({ responseTxn }) => resultOf(responseTxn!),
      };
    }
    return this.#random.pick<Pair<pb.ResponseOp>>([
      {
        json: field("get", key),
        grpc: { requestRange: { key } },
        resultOf: (one) => entries(one)[0] ?? null,
      },
      {
        json: { getAll: field("prefix", range.key) },
        grpc: { requestRange: range },
        resultOf: entries,
      },
      {
        json: { ...field("put", key), ...field("value", value) },
        grpc: { requestPut: { key, value } },
        resultOf: () => ({}),
      },
      {
        json: field("delete", key),
        grpc: { requestDeleteRange: { key } },
        resultOf: (one) => ({ deleted: one.responseDeleteRange!.deleted }),
      },
    ]);
  }

  #key(): Buffer {
    return bytesOf(this.#random.pick(KEYS));
  }

  #range(): { key: Buffer; rangeEnd: Buffer } {
    const key = bytesOf(this.#random.pick(PREFIXES));
    const rangeEnd = Buffer.from(key);
    rangeEnd[key.length - 1]!++;
    return { key, rangeEnd };
  }

  #lease(): bigint {
    return this.#random.pick([0n, ...this.#leases.slice(-3)]);
  }

  /**
   * Returns 0 for the current revision, or a random revision that may be compacted or in the
   * future.
   */
  #pastRevision(): number {
    return this.#random.chance(1, 2) ? 0 : Math.max(1, this.#revision + 2 - this.#random.below(30));
  }
}
