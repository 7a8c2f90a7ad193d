/** /v2-keys: a read-only view of the v2 store, whose own API does not accept v3 tokens. */

import { bytesToLatin1, latin1ToBytes } from "@kvorum/base";
import {
  bytesField,
  jsonReply,
  jsonResponse,
  linearize,
  Problem,
  parameter,
  route,
  schema,
} from "@kvorum/feature-kit";
import { cleanPath, type ExtensionHost } from "@kvorum/server/extension";
import { DEFAULT_PAGE_ITEMS } from "../limits.ts";

type V2Node = NonNullable<ReturnType<ExtensionHost["replica"]["v2Node"]>>;

const nodeSchema = schema.object(
  {
    isDirectory: schema.boolean,
    size: schema.integer,
    createdIndex: schema.integer,
    modifiedIndex: schema.integer,
    ttl: schema.nullable(schema.integer),
  },
  { ...schema.bytes("key"), ...schema.bytes("value") },
);

export const getV2Keys = route({
  id: "getV2Keys",
  method: "GET",
  path: "/v2-keys",
  summary: "Read a key or list a directory of the v2 store, unless v2 auth is enabled",
  query: {
    key: parameter.bytes("The path of the key or directory. Default: /."),
    after: parameter.bytes("List only the children whose names sort after this one."),
    limit: parameter.integer(
      `The most children. Default: ${DEFAULT_PAGE_ITEMS}.`,
      1,
      DEFAULT_PAGE_ITEMS,
    ),
  },
  responses: {
    200: jsonResponse(
      "The node with its value, and its children without theirs",
      schema.object({ node: nodeSchema, children: schema.array(nodeSchema), more: schema.boolean }),
    ),
  },
  needsRoot: true,
  isEssential: false,
  audit: ({ query }) => ({
    verb: "read",
    key: cleanPath(`/${bytesToLatin1(query.key ?? new Uint8Array(0))}`),
  }),
  async handle({ query, calls, output }) {
    const { host } = calls;
    const {
      key = new Uint8Array(0),
      after = new Uint8Array(0),
      limit = DEFAULT_PAGE_ITEMS,
    } = query;
    await linearize(calls);
    if (!host.config.enableV2 || host.replica.isV2AuthEnabled) {
      throw new Problem("PermissionDenied", "the v2 API is disabled, or has its own users");
    }
    const node = host.replica.v2Node(bytesToLatin1(key));
    if (node === null) throw new Problem("KeyNotFound", "the v2 key does not exist");
    const children = await output.budget.withPageSlot(() => {
      calls.throwIfCanceled();
      return host.runSliced(firstChildren(node, bytesToLatin1(after), limit + 1));
    });
    const describe = (one: V2Node) => nodeJson(one, host.clock.wallMs());
    return jsonReply(200, {
      node: { ...describe(node), ...bytesField("value", latin1ToBytes(node.value)) },
      children: children.slice(0, limit).map(describe),
      more: children.length > limit,
    });
  },
});

/** A directory is unordered and may be large, so this keeps only the `count` smallest names. */
function* firstChildren(
  directory: V2Node,
  after: string,
  count: number,
): Generator<void, V2Node[]> {
  const first: V2Node[] = [];
  for (const [name, child] of directory.children ?? []) {
    if (name > after && !child.isHidden) {
      first.splice(first.findLastIndex(({ path }) => path < child.path) + 1, 0, child);
      if (first.length > count) first.pop();
    }
    yield;
  }
  return first;
}

function nodeJson(node: V2Node, nowMs: number) {
  const { path, isDirectory, value, createdIndex, modifiedIndex, expiration } = node;
  const leftMs = expiration === null ? null : Number(expiration / 1_000_000n) - nowMs;
  return {
    // The first segment of a path is the internal root of the user keys.
    ...bytesField("key", latin1ToBytes(path.replace(/^\/[^/]*\/?/, "/"))),
    isDirectory,
    size: value.length,
    createdIndex,
    modifiedIndex,
    ttl: leftMs === null ? null : Math.max(0, Math.ceil(leftMs / 1000)),
  };
}
