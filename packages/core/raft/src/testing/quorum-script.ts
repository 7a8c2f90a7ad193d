/** The interpreter for quorum scripts. docs/spec/raft-scripts.md 10. */

import { majorityCommitted, majorityVote, type VoteResult } from "../quorum/majority.ts";
import { type Directive, parseId, parseInteger, ScriptError } from "./script.ts";

const voteNames: { readonly [Result in VoteResult]: string } = {
  pending: "VotePending",
  lost: "VoteLost",
  won: "VoteWon",
};

export function runQuorumDirective(directive: Directive): string {
  const listOf = (key: string): readonly string[] | null =>
    directive.arguments.find((argument) => argument.key === key)?.values ?? null;
  const values = listOf(directive.command === "vote" ? "votes" : "idx") ?? [];
  const ids = (listOf("cfg") ?? []).map(parseId);
  if (values.length !== ids.length) {
    return `error: mismatched input for voters [${ids.join(" ")}]: ${values.join(" ")}`;
  }
  switch (directive.command) {
    case "vote": {
      const votes = new Map(ids.map((id, i) => [id, parseVote(values[i]!)]));
      return `${voteNames[countVotes(ids, votes)]}\n`;
    }
    case "committed": {
      const indexes = new Map<bigint, number>();
      for (const [i, id] of ids.entries()) {
        if (values[i] !== "_") indexes.set(id, parseInteger(values[i]!));
      }
      const committed = majorityCommitted(ids.map((id) => indexes.get(id) ?? 0));
      const shown = committed === Number.POSITIVE_INFINITY ? "∞" : String(committed);
      return `${renderTable(
        ids.sort((a, b) => Number(a - b)),
        indexes,
      )}${shown}\n`;
    }
    default:
      throw new ScriptError(`unknown command ${directive.command}`);
  }
}

function parseVote(text: string): boolean | undefined {
  if (text === "y") return true;
  if (text === "n") return false;
  if (text === "_") return undefined;
  throw new ScriptError(`unknown vote ${text}`);
}

function countVotes(
  ids: readonly bigint[],
  votes: ReadonlyMap<bigint, boolean | undefined>,
): VoteResult {
  const granted = ids.filter((id) => votes.get(id) === true).length;
  const rejected = ids.filter((id) => votes.get(id) === false).length;
  return majorityVote({ granted, rejected, missing: ids.length - granted - rejected });
}

function renderTable(ids: readonly bigint[], indexes: ReadonlyMap<bigint, number>): string {
  const count = ids.length;
  if (count === 0) return "<empty majority quorum>";
  const index = (id: bigint): number => indexes.get(id) ?? 0;
  const ranked = [...ids].sort((a, b) => index(a) - index(b) || (a < b ? -1 : 1));
  const bars = new Map<bigint, number>();
  for (const [rank, id] of ranked.entries()) {
    const before = ranked[rank - 1];
    const isHigher = before === undefined || index(id) > index(before);
    bars.set(id, isHigher ? rank : bars.get(before)!);
  }
  const rows = ids.map((id) => {
    const bar = bars.get(id)!;
    const line = indexes.has(id)
      ? `${"x".repeat(bar)}>${" ".repeat(count - bar)}`
      : `?${" ".repeat(count)}`;
    return `${line} ${String(index(id)).padStart(5)}    (id=${id.toString(16)})\n`;
  });
  return `${" ".repeat(count)}    idx\n${rows.join("")}`;
}
