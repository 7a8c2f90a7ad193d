/** Parses the shorthand for conf changes: `v1 l2 r3 u4`. docs/spec/raft-scripts.md 4.5. */

import { type ConfChange, ConfChangeType } from "../messages.ts";
import { parseId, ScriptError } from "./script.ts";

const types: { readonly [letter: string]: number } = {
  v: ConfChangeType.ConfChangeAddNode,
  l: ConfChangeType.ConfChangeAddLearnerNode,
  r: ConfChangeType.ConfChangeRemoveNode,
  u: ConfChangeType.ConfChangeUpdateNode,
};

export function parseOperations(input: string): ConfChange[] {
  const tokens = input.split(/\s+/).filter((token) => token !== "");
  return tokens.map((token) => {
    if (token.length < 2) throw new ScriptError(`unknown token ${token}`);
    const type = types[token[0]!];
    if (type === undefined) throw new ScriptError(`unknown input: ${token}`);
    return { type, nodeId: parseId(token.slice(1)), context: null, id: 0n };
  });
}
