/**
 * `import`: copies the keys from an etcd 0.4 snapshot into this cluster. docs/spec/etcdctl-v2.md
 * 10.
 */

import { readFileSync } from "node:fs";
import type { Terminal } from "@kvorum/command-kit";
import type { Call, Run } from "./command.ts";
import { ExitCode, keyFailure, plainFailure } from "./failures.ts";
import { keyPath } from "./key-commands.ts";
import { OldSnapshot, SnapshotError, type SnapshotNode } from "./old-snapshot.ts";
import { parseResponse } from "./response.ts";
import { synchronise } from "./session.ts";

/** Minimum TTL for imported keys, so that they do not expire during the import or soon after it. */
const SHORTEST_TTL_SECONDS = 300;

export const importSnapshot: Run = async (call) => {
  const { options, session, globals } = call;
  const { terminal, client } = session;
  const path = options.text("snap");
  const clientsCount = options.number("c");
  if (clientsCount < 1) throw plainFailure(`at least one client is required, got ${clientsCount}`);
  const snapshot = open(path, terminal);
  if (snapshot === null) return ExitCode.BadArguments;
  const hidden = options.texts("hidden");
  for (const key of hidden) {
    const missing = snapshot.missingPart(key);
    if (missing === null) continue;
    const text = `100: Key not found (${missing}) [${snapshot.index}]`;
    throw keyFailure(ExitCode.ServerError, text);
  }
  terminal.writeOut(`starting to import snapshot ${path} with ${clientsCount} clients\n`);
  await synchronise(session, globals);
  client.forgetDeadline();
  client.keepConnections();
  const copying = new Copying(call, nodesOf(snapshot, ["/", ...hidden]));
  await Promise.all(Array.from({ length: clientsCount }, () => copying.run()));
  terminal.writeOut(`finished importing ${copying.keysCount} keys\n`);
  return ExitCode.Success;
};

/** Opens the snapshot. On failure, prints the reason to stdout and returns null. */
function open(path: string, terminal: Terminal): OldSnapshot | null {
  if (path === "") {
    terminal.writeOut("no snapshot file provided (use --snap)\n");
    return null;
  }
  let file: Uint8Array;
  try {
    file = readFileSync(path);
  } catch {
    terminal.writeOut(`cannot read snapshot file ${path}\n`);
    return null;
  }
  try {
    return new OldSnapshot(file);
  } catch (error) {
    if (!(error instanceof SnapshotError)) throw error;
    terminal.writeOut(`cannot recover the snapshot file: ${error.message}\n`);
    return null;
  }
}

function* nodesOf(snapshot: OldSnapshot, paths: readonly string[]): Generator<SnapshotNode, void> {
  for (const path of paths) yield* snapshot.walk(path);
}

/** Copies keys with several concurrent clients that share one traversal of the snapshot. */
class Copying {
  keysCount = 0;
  readonly #call: Call;
  readonly #nodes: Generator<SnapshotNode, void>;

  constructor(call: Call, nodes: Generator<SnapshotNode, void>) {
    this.#call = call;
    this.#nodes = nodes;
  }

  /**
   * Runs one client. The first failure stops all clients.
   * @throws Failure
   */
  async run(): Promise<void> {
    const { terminal } = this.#call.session;
    try {
      for (let next = this.#nodes.next(); next.done !== true; next = this.#nodes.next()) {
        const node = next.value;
        if (node.kind === "directory") terminal.writeError(`entering dir: ${node.path}\n`);
        else await this.#copy(node);
      }
    } catch (error) {
      this.#nodes.return();
      if (!(error instanceof Error)) throw error;
      throw plainFailure(`failed to copy key: ${error.message.trimEnd()}`);
    }
  }

  async #copy(node: SnapshotNode & { readonly kind: "key" }): Promise<void> {
    const { terminal, client } = this.#call.session;
    const { path, value, expirationMs } = node;
    terminal.writeError(`copying key: ${path}\n`);
    const form = new URLSearchParams({ value });
    if (expirationMs !== null) {
      const left = Math.ceil((expirationMs - terminal.wallMs()) / 1000);
      if (left < SHORTEST_TTL_SECONDS) {
        terminal.writeError(`extending key ${path}'s ttl to ${SHORTEST_TTL_SECONDS} seconds\n`);
      }
      form.set("ttl", String(Math.max(left, SHORTEST_TTL_SECONDS)));
    }
    const request = { method: "PUT", path: keyPath(path), body: String(form) } as const;
    const { rejection } = parseResponse(await client.send(request));
    if (rejection !== null) throw new Error(rejection);
    this.keysCount++;
  }
}
