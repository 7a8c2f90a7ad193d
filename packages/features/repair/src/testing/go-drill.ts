/** Damages a copy of a Go member's files, repairs it, and compares what that release serves with the ledger. */

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { cpSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { SeededRandom } from "@kvorum/base";
import { dataLayout } from "@kvorum/storage";
import { runKvorum } from "@kvorum/testkit/features";
import { GO_CASES, GO_FAULTS } from "./go-faults.ts";
import { connect, type GoHistory, type GoState, readV2, startGo } from "./go-history.ts";

interface Plan {
  readonly kind: string;
  readonly keptIndex: number;
  readonly proved: { readonly revision: number };
  readonly losses: readonly string[];
  readonly uncertainKeys: readonly string[];
}

const pathsIn = (directory: string): string[] =>
  readdirSync(directory, { recursive: true, encoding: "utf8" }).map((name) =>
    join(directory, name),
  );

const fingerprint = (directory: string): string[] =>
  pathsIn(directory).map((path) =>
    statSync(path).isFile()
      ? path + createHash("sha1").update(readFileSync(path)).digest("hex")
      : path,
  );

/** @param log - receives the faults and the plan. */
export async function goDrill(
  history: GoHistory,
  seed: number,
  parent: string,
  log: (line: string) => void,
): Promise<"lossless" | "named losses" | "undamaged" | "refused"> {
  const { ledger, version } = history;
  const [damaged, out] = [join(parent, "damaged"), join(parent, "repaired")];
  const { faults, isRecoverable, hasSnapshot } = GO_CASES[seed % GO_CASES.length]!;
  log(faults.join(", "));
  cpSync(history.directory, damaged, { recursive: true });
  const target = { ...dataLayout(damaged), history, random: new SeededRandom(seed) };
  for (const fault of faults) GO_FAULTS[fault](target);

  const before = fingerprint(damaged);
  const repair = (...flags: string[]) =>
    runKvorum([
      ...["repair", "--data-dir", damaged, "--apply", "--out", out, "-w", "json"],
      ...["--target-version", version, "--keep-readable", "--others-lost", ...flags],
      ...(hasSnapshot ? ["--from-snapshot", history.old.path] : []),
    ]);
  let result = await repair();
  const mayDisableAuth = result.stderr.includes("--disable-auth");
  if (mayDisableAuth) result = await repair("--disable-auth");
  log(result.stdout.replace(/\s+/g, " ") + result.stderr);
  assert.deepEqual(fingerprint(damaged), before, "the original has changed");
  const { plan }: { plan: Plan } = JSON.parse(result.stdout);
  if (plan.kind === "none") {
    assert.ok(!isRecoverable, "there is no plan");
    return "refused";
  }
  const isUndamaged = plan.kind === "start";
  // Go etcd does not start on the simulated purge.
  if (isUndamaged && faults.includes("purged")) return "undamaged";
  if (!isUndamaged) {
    assert.equal(result.exit, 0);
    for (const path of pathsIn(out)) assert.equal(statSync(path).mode & 0o077, 0, path);
  }

  await using member = await startGo(history, isUndamaged ? damaged : out);
  using client = await connect(member);
  const { state, revision } = await client.read();
  const last = ledger.at(-1)!;
  if (isUndamaged) {
    assert.deepEqual(state, last.state);
    return "undamaged";
  }
  assert.ok(revision > last.revision, "the revision was not raised");
  await assert.rejects(
    client.call("KV/Range", { key: Buffer.from("end"), revision: last.revision }),
    /compacted/,
  );
  await client.call("KV/Put", { key: Buffer.from("new") });
  assert.ok(
    state.isAuthEnabled || mayDisableAuth || plan.keptIndex < last.index,
    "authentication is off",
  );

  const kept = ledger.findLast(({ index }) => index <= plan.keptIndex)!;
  const losses = plan.losses.join("\n");
  if (isRecoverable || losses.includes("No known write"))
    assert.equal(kept, last, "writes are lost");
  if (kept === last && !losses.includes("v2"))
    assert.equal(await readV2(member, version), history.v2);
  if (losses.includes("Old values")) {
    assert.ok(!isRecoverable, "records are lost");
    requireNamed(plan, state, kept.state);
    return "named losses";
  }
  // The store of etcd 3.4 can be ahead of its index by writes that changed no key.
  const isAhead =
    version === "3.4" &&
    ledger
      .slice(ledger.indexOf(kept))
      .some((later) => later.revision === kept.revision && isDeepStrictEqual(state, later.state));
  if (!isAhead) assert.deepEqual(state, kept.state);
  assert.equal(plan.proved.revision, kept.revision);
  return kept === last ? "lossless" : "named losses";
}

function requireNamed(plan: Plan, actual: GoState, expected: GoState): void {
  const lineOf = (start: string) => plan.losses.find((line) => line.startsWith(start));
  const ranges = [
    ...(lineOf("Keys:") ?? "").matchAll(
      /from (?:the start|revision (\d+)) to (?:the end|revision (\d+))/g,
    ),
  ];
  for (const { key, value, mod } of expected.keys) {
    const isNamed =
      plan.uncertainKeys.includes(JSON.stringify(key)) ||
      ranges.some(([, from, to]) => Number(from ?? 0) <= mod && mod <= Number(to ?? Infinity));
    if (!isNamed) assert.equal(actual.keys.find((one) => one.key === key)?.value, value, key);
  }
  if (!lineOf("Leases") && plan.uncertainKeys.length === 0)
    assert.deepEqual(
      expected.leases.filter((id) => !actual.leases.includes(id)),
      [],
    );
  if (!lineOf("Users") && !lineOf("Changes to users"))
    assert.deepEqual(actual.users, expected.users);
}
