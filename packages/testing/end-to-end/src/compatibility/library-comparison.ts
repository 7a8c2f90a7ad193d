/**
 * Runs the seeded programs through both libraries, and compares results, errors and stored bytes.
 * The candidate must also work for a user who may access only the key ranges that the baseline used.
 */

import { createRequire } from "node:module";
import { setTimeout as sleep } from "node:timers/promises";
import { SeededRandom } from "@kvorum/base";
import { Etcd, type EtcdOptions } from "@kvorum/library";
import { type BuiltRelease, HANG_LIMIT_MS, MemberProcess, testSeeds } from "@kvorum/testkit";
import type { Comparison, Finding } from "./comparison.ts";
import { type Library, programs } from "./library-programs.ts";
import { startRangeRecorder, type UsedRange } from "./range-recorder.ts";

/** The labeled results of each program, followed by the keys that it left. */
type Traces = Map<string, (readonly [label: string, result: string])[]>;

/** Longer than the library waits before it retries a call in the background. */
const QUIET_MS = 1000;
/** Lease IDs, UUIDs and padded revisions. */
const GENERATED = /[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}|[0-9a-f]{12,}/g;
const ROOT = { user: "root", password: "pw", timeoutMs: HANG_LIMIT_MS };

export async function compareLibraries({
  baseline,
  candidate,
  isFull,
  log,
}: Comparison): Promise<Finding[]> {
  const findings: Finding[] = [];
  for (const seed of testSeeds(isFull ? "10" : "1")) {
    const run = async (
      library: BuiltRelease,
      { server }: BuiltRelease,
      allowed?: readonly UsedRange[],
    ) => {
      const flags = ["--unsafe-no-fsync", "--bcrypt-cost=4"];
      await using member = await MemberProcess.start({ command: server, flags });
      using recorder = await startRangeRecorder(member.clientUrl);
      using admin = new Etcd({ endpoints: member.clientUrl, ...ROOT });
      await enableAuth(admin, allowed ?? []);
      const options = { ...ROOT, endpoints: recorder.url, user: allowed ? "app" : "root" };
      const lib = createRequire(import.meta.url)(library.root) as Library;
      return { traces: await runPrograms(lib, options, seed, admin), ranges: recorder.ranges };
    };
    const [before, after] = await Promise.all([run(baseline, baseline), run(candidate, candidate)]);
    const [upgraded, restricted] = await Promise.all([
      run(baseline, candidate),
      run(candidate, candidate, before.ranges),
    ]);
    for (const [name, trace] of before.traces) {
      const [, result] = trace.find(([label]) => label === "exit")!;
      if (result !== "undefined") throw new Error(`"${name}" fails on the baseline: ${result}`);
    }
    findings.push(
      ...differences("new library", before.traces, after.traces, seed),
      ...differences("old library, new member", before.traces, upgraded.traces, seed),
      ...differences("old permissions", after.traces, restricted.traces, seed),
    );
    log(
      `seed ${seed}: ${before.traces.size} programs, ${[...before.traces.values()].flat().length} results`,
    );
  }
  return findings;
}

async function runPrograms(
  lib: Library,
  options: EtcdOptions,
  seed: number,
  admin: Etcd,
): Promise<Traces> {
  using etcd = new lib.Etcd(options);
  const traces: Traces = new Map();
  for (const [name, program] of Object.entries(programs)) {
    traces.set(name, []);
    const step = async (label: string, call: () => unknown): Promise<void> => {
      const result = await resultOf(call);
      traces.get(name)!.push([label, result]);
    };
    const random = new SeededRandom(seed * 1000 + traces.size);
    await step("exit", () => program({ lib, store: etcd.namespace(`${name}/`), random, step }));
  }
  const revision = async () => (await admin.list({}, { limit: 1 })).revision;
  for (let last = 0; last !== (await revision()); await sleep(QUIET_MS)) last = await revision();
  for (const [name, trace] of traces) {
    const entries = await admin.namespace(`${name}/`).getAll({});
    const stored = entries.map(
      ({ key, valueBytes, lease, version }) =>
        `${key.replace(GENERATED, "ID")}=${Buffer.from(valueBytes).toString("latin1")} v${version}${lease ? " leased" : ""}`,
    );
    trace.push(["stored", stored.join(", ") || "nothing"]);
  }
  return traces;
}

async function resultOf(call: () => unknown): Promise<string> {
  const mask = (name: string, value: unknown) => {
    if (/revision$|^lease$/i.test(name)) return value && typeof value;
    return /^(id|key)$/.test(name) ? String(value).replace(GENERATED, "ID") : value;
  };
  try {
    return String(JSON.stringify(await call(), mask));
  } catch (error) {
    const { name, code, outcome, message } = error as Record<string, string>;
    return [name, code, outcome, message].filter(Boolean).join(": ");
  }
}

/** Reports the first result of each program that differs, and the stored keys if they differ. */
function* differences(
  kind: string,
  expected: Traces,
  actual: Traces,
  seed: number,
): Generator<Finding> {
  for (const [name, before] of expected) {
    const after = actual.get(name)!;
    const first = before.slice(0, -1).findIndex((step, i) => String(step) !== String(after[i]));
    for (const index of new Set([first, -1])) {
      const [old, now] = [before.at(index)!, after.at(index)];
      if (String(old) === String(now)) continue;
      yield {
        text: `${kind}: ${name}: ${old[0]}`,
        details: `seed ${seed}\nwas: ${old[1]}\nnow: ${now?.[1]}`,
      };
    }
  }
}

/** Adds root, and the user `app`, who may access only `ranges`. */
async function enableAuth({ auth, raw }: Etcd, ranges: readonly UsedRange[]): Promise<void> {
  for (const user of ["root", "app"]) await auth.addUser(user, "pw");
  for (const role of ["root", "read", "write"]) {
    await auth.addRole(role);
    await auth.grantRole(role === "root" ? "root" : "app", role);
  }
  const distinct = new Map(ranges.map(grantable).map((range) => [JSON.stringify(range), range]));
  for (const { access, ...keys } of distinct.values()) {
    await raw.auth.roleGrantPermission({
      name: access,
      perm: { permType: access === "read" ? 0 : 1, ...keys },
    });
  }
  await auth.enable();
}

/** A role can cover a key with a generated name only through its parent prefix. */
function grantable(range: UsedRange): UsedRange {
  const key = Buffer.from(range.key).toString();
  const position = key.search(GENERATED);
  if (position < 0) return range;
  const parent = key.slice(0, key.lastIndexOf("/", position));
  return { ...range, key: Buffer.from(`${parent}/`), rangeEnd: Buffer.from(`${parent}0`) };
}
