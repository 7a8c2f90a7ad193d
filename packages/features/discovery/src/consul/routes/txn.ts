/** `/v1/txn`, for KV operations. */

import { ofKey, ofPrefix } from "@kvorum/feature-kit";
import type { ExtensionHost } from "@kvorum/server/extension";
import { parse } from "lossless-json";
import { httpError } from "../errors.ts";
import type { ConsulRequest, Reply, Route } from "../http/route.ts";
import { entryJson, type KvEntry, storedKey } from "../kv/entry.ts";
import { type KvOperation, READ_VERBS, WRITE_VERBS } from "../kv/plan.ts";
import { isWrite, transact } from "../kv/transact.ts";
import { MAX_TXN_OPERATIONS } from "../limits.ts";
import { BodyFields } from "../model/body-fields.ts";
import { joinJson } from "../model/json.ts";

const MAX_UINT64 = 2n ** 64n - 1n;
const VERBS = [...READ_VERBS, ...WRITE_VERBS];

export function txnRoutes(host: ExtensionHost): Route[] {
  // Values are in base64.
  const maxBodyBytes = Math.ceil((host.config.maxRequestBytes * 4) / 3);
  return [{ method: "PUT", path: "txn", maxBodyBytes, handle }];
}

async function handle(request: ConsulRequest): Promise<Reply> {
  const maxOperations = Math.max(MAX_TXN_OPERATIONS, request.calls.host.config.maxTxnOps);
  const operations = parseOperations(request.body, maxOperations);
  let run = async (): Promise<Reply> => {
    const { results, failures } = await transact(request, operations);
    if (failures.length === 0)
      return { status: 200, body: await request.calls.host.runSliced(resultsJson(results)) };
    const Errors = failures.map(({ operation, message }) => ({
      OpIndex: operation,
      What: message,
    }));
    return { status: 409, body: JSON.stringify({ Results: null, Errors }) };
  };
  const gets = operations.filter(({ verb }) => verb.startsWith("get"));
  for (const { key } of gets) {
    const inner = run;
    // Each level starts on a new stack, because a transaction may have thousands of reads.
    run = () => request.audited("read", key, () => Promise.resolve().then(inner));
  }
  if (!gets.some(({ verb }) => verb === "get-tree")) return await run();
  const shape = {
    reads: gets.map(({ verb, key }) => (verb === "get-tree" ? ofPrefix(key) : ofKey(key))),
    writes: operations.some(isWrite),
    bodyBytes: request.body.length,
  };
  return await request.budget.withTransactionSlot(request.calls.host, shape, run);
}

function* resultsJson(results: readonly KvEntry[]): Generator<void, string> {
  const items = yield* joinJson(results, (entry) => [`{"KV":${entryJson(entry)}}`]);
  return `{"Results":[${items}],"Errors":null}`;
}

function parseOperations(body: Buffer, maxOperations: number): KvOperation[] {
  let items: unknown;
  try {
    items = parse(body.toString(), null, (text) =>
      /^\d{1,20}$/.test(text) ? BigInt(text) : Number(text),
    );
  } catch (error) {
    throw httpError(400, `Failed to parse body: ${(error as Error).message}`);
  }
  if (!Array.isArray(items))
    throw httpError(400, "Failed to parse body: expected a list of operations");
  if (items.length > maxOperations)
    throw httpError(
      413,
      `Transaction contains too many operations (${items.length} > ${maxOperations})`,
    );
  return items.map((item, at) => parseOperation(item, `[${at}]`));
}

function parseOperation(item: unknown, path: string): KvOperation {
  const outer = new BodyFields(item, path);
  const given = outer.take("KV");
  outer.rejectUnread();
  const fields = new BodyFields(given, `${path}.KV`);
  const text = fields.string("Verb");
  const verb = VERBS.find((one) => one === text);
  if (verb === undefined) throw fields.invalid("Verb", "a KV operation, such as set or get");
  const name = fields.string("Key");
  if (name === "" && !verb.endsWith("-tree")) throw httpError(400, "Missing key name");
  const value = fields.string("Value");
  const bytes = Buffer.from(value, "base64");
  // The native round trip is much faster than the pattern, and proves the usual case.
  const isCanonical = bytes.toBase64() === value;
  if (!isCanonical && (!/^[A-Za-z\d+/]*={0,2}$/.test(value) || value.length % 4 !== 0))
    throw fields.invalid("Value", "in base64");
  const uint64 = (field: string): bigint => {
    const number = fields.take(field) ?? 0n;
    if (typeof number === "bigint" && number <= MAX_UINT64) return number;
    throw fields.invalid(field, "an unsigned 64-bit integer");
  };
  const operation = {
    verb,
    key: storedKey(Buffer.from(name)),
    value: bytes,
    flags: uint64("Flags"),
    index: Number(uint64("Index")),
    session: fields.string("Session"),
  };
  fields.rejectUnread();
  return operation;
}
