/** Parses `--revision`, `--index` and `--time`. */

import type { Target } from "@kvorum/archive";
import { badArguments } from "@kvorum/command-kit";
import { parsePastTime, type Session } from "@kvorum/feature-kit/command";

export function readTarget({ flags, terminal }: Session): Target {
  const [kind, other] = (["revision", "index", "time"] as const).filter((name) =>
    flags.isChanged(name),
  );
  if (kind === undefined) return { kind: "latest" };
  if (other !== undefined) throw badArguments(`--${kind} and --${other} cannot be combined`);
  if (kind === "time") return { kind, value: parseTime(flags.string(kind), terminal.wallMs()) };
  if (flags.counter(kind) < 1) throw badArguments(`--${kind} must be at least 1`);
  return { kind, value: flags.counter(kind) };
}

export function parseTime(text: string, nowMs: number): number {
  const invalid = (reason: string) => badArguments(`--time ${JSON.stringify(text)} ${reason}`);
  return parsePastTime(text, nowMs, invalid);
}
