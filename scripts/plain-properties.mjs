// Rewrites the `#private` names of the write path's classes as plain properties, which V8's lower
// tiers access faster. See docs/decisions/0020-plain-properties.md.

import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { relative, sep } from "node:path";
import { packagesFolder } from "./workspaces.mjs";

/** Null without the parser's addon, which npm does not install on Node.js 21 and 22.0 to 22.11. */
const parser = await import("oxc-parser").catch((error) => {
  if (!error.message.includes("native binding")) throw error;
  console.error(
    `kvorum: oxc-parser has no addon for Node.js ${process.version} here; this build's writes will be slightly slower`,
  );
  return null;
});

/**
 * The folders and files below packages/core that are rewritten. `JSON.stringify`, spreads and
 * `inspect` show plain properties, so do not add a class that stores tokens, passwords, private keys
 * or request headers, or one that the public API returns.
 */
const HOT_PATH = [
  "base/src/(caller-queue|range-index|read-share|scheduler|sequence-map|work-queue).ts",
  "http2/src/core/(?!hpack-|header-)",
  "http2/src/grpc/(handler-slots|message-frame|response-writer|server-connection).ts",
  "http2/src/shell/(flush-queue|server|socket-link).ts",
  "member/src/(background|log|peers|snapshots)/",
  "member/src/(disk/backend-commits|raft-event-handler).ts",
  "peer/src/transport/(?!peer-client|transport-context|url-rotation)",
  "raft/src/",
  "server/src/(calls/call-waiter|metrics/client-requests).ts",
  "storage/src/(backend|wal)/",
  "store/src/(apply|kv|lease|log-entry|mvcc|watch)/",
  "telemetry/src/metrics/",
];
const SELECTED = new RegExp(`^core/(?!.*(/testing/|\\.test\\.ts$))(${HOT_PATH.join("|")})`);

/** The same in every checkout, so that builds are reproducible. */
const idOf = (path) => relative(packagesFolder, path).replaceAll(sep, "/");

/** Reads a source file, and rewrites it if it is on the hot path. */
export function readSource(path) {
  const source = readFileSync(path, "utf8");
  return SELECTED.test(idOf(path)) ? withPlainProperties(source, idOf(path)) : source;
}

/** The esbuild plugin for the member's bundle. */
export const plainProperties = {
  name: "plain-properties",
  setup({ onLoad }) {
    onLoad({ filter: /\.ts$/ }, ({ path }) =>
      SELECTED.test(idOf(path)) ? { contents: readSource(path), loader: "ts" } : null,
    );
  },
};

/**
 * Renames `#name` to `name$SUFFIX`, with one suffix for each class, and removes the declarations of
 * fields that the constructor assigns. Error classes and line numbers do not change.
 * @param id - the file's path, which makes the suffixes unique among files.
 */
export function withPlainProperties(source, id) {
  if (parser === null || !/\bclass\b/.test(source)) return source;
  const { program, errors } = parser.parseSync(id, source);
  // esbuild reports the error, with its location.
  if (errors.length > 0) return source;
  const edits = [];
  /** The enclosing classes, outermost first. A class that stays as it is has no suffix. */
  const scopes = [];
  const errorBodies = new Set();
  let classCount = 0;
  const enterClass = ({ superClass, body }) => {
    if (superClass !== null && source.slice(superClass.start, superClass.end).endsWith("Error")) {
      errorBodies.add(body);
    }
  };
  const plainName = (name) => {
    const suffix = scopes.findLast(({ names }) => names.has(name))?.suffix;
    return suffix === undefined ? null : `${name}$${suffix}`;
  };
  const replace = ({ start, end }, text) => edits.push({ start, end, text });
  new parser.Visitor({
    ClassDeclaration: enterClass,
    ClassExpression: enterClass,
    ClassBody(node) {
      const keys = node.body.map(({ key }) => key).filter(isPrivateName);
      const digest = createHash("sha256").update(`${id} ${classCount++}`).digest("hex");
      const suffix = errorBodies.has(node) ? undefined : digest.slice(0, 6);
      scopes.push({ names: new Set(keys.map(({ name }) => name)), suffix });
    },
    "ClassBody:exit": () => scopes.pop(),
    PropertyDefinition(node) {
      // A field that starts as undefined is stored twice, and V8 no longer knows its type.
      if (scopes.at(-1).suffix === undefined || !isAssignedByConstructor(node)) return;
      replace(node, source.slice(node.start, node.end).replaceAll(/[^\n]+/g, ";"));
    },
    BinaryExpression({ left }) {
      if (!isPrivateName(left) || plainName(left.name) === null) return;
      throw new Error(`${id}: "#${left.name} in" is not supported on the hot path; use instanceof`);
    },
    PrivateIdentifier(node) {
      const name = plainName(node.name);
      if (name !== null) replace(node, name);
    },
  }).visit(program);
  return applyEdits(source, edits);
}

/** Skips an edit that starts inside an earlier one, such as the name of a removed field. */
function applyEdits(source, edits) {
  let result = "";
  let position = 0;
  for (const { start, end, text } of edits.toSorted((a, b) => a.start - b.start)) {
    if (start < position) continue;
    result += source.slice(position, start) + text;
    position = end;
  }
  return result + source.slice(position);
}

const isPrivateName = (node) => node?.type === "PrivateIdentifier";

/** TypeScript checks that the constructor assigns such a field, unless its type includes undefined. */
const isAssignedByConstructor = (field) =>
  field.value === null && !field.static && !field.optional && !field.definite;
