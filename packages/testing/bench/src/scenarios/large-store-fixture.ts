/** What the large-store scenarios share: the data, the flags and the measurements. */

import { loadavg } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import type { etcdserverpb } from "@kvorum/proto";
import type { ClusterMember } from "@kvorum/testkit";
import { runLoadProcess } from "../load-process.ts";
import { LoadError } from "../load-run.ts";
import { processUsage, totalCpuMs } from "../process-usage.ts";
import type { Figure, FigureUnit, ScenarioSite } from "./scenario.ts";

export const SHAPE = { keyPrefix: "registry/pods/", keyBytes: 24 };
export const LARGE_FLAGS: readonly string[] = [`--quota-backend-bytes=${64 * 2 ** 30}`];
/** A timeout long enough that only a hang reaches it. */
export const LIMIT_MS = 1_800_000;

export async function invoke<Response>(
  member: ClusterMember,
  method: string,
  request: object = {},
): Promise<Response> {
  return (await member.control()).invoke<Response>(method, request, { timeoutMs: LIMIT_MS });
}

export function fill({ options }: ScenarioSite, member: ClusterMember): Promise<unknown> {
  return runLoadProcess({
    kind: "prefill",
    port: member.place.clientPort,
    seed: options.seed,
    ...SHAPE,
    keysCount: options.largeKeys,
    valueBytes: options.largeValueBytes,
    connections: 2,
    streams: 8,
    txnPuts: 20,
  });
}

export function start(member: ClusterMember): Promise<void> {
  member.launch();
  return member.serving(LIMIT_MS);
}

/** The arguments with which `etcdutl` restores `file` into the data directory of `member`. */
export function restoreArguments(file: string, member: ClusterMember): string[] {
  return [
    "snapshot",
    "restore",
    file,
    `--name=${member.name}`,
    `--data-dir=${member.dataDirectory}`,
    `--initial-cluster=${member.bootstrap.initialCluster}`,
    `--initial-advertise-peer-urls=${member.peerUrl}`,
  ];
}

export async function revisionOf(member: ClusterMember): Promise<number> {
  return (await member.status(LIMIT_MS)).header!.revision;
}

/** Resolves once a member that was just launched has reached `revision`. */
export async function reached(member: ClusterMember, revision: number): Promise<void> {
  await member.listening(LIMIT_MS);
  while ((await revisionOf(member)) < revision) await sleep(20);
}

export async function hashOf(member: ClusterMember): Promise<number> {
  return (await invoke<etcdserverpb.HashKVResponse>(member, "Maintenance/HashKV")).hash;
}

export function anonymousMegabytes(member: ClusterMember): number {
  return (processUsage(member.pid ?? 0)?.anonymousBytes ?? 0) / 1e6;
}

/** @throws LoadError if the hashes differ. */
export function requireEqual(hashes: readonly number[]): void {
  if (new Set(hashes).size > 1) throw new LoadError(`the hashes differ: ${hashes.join(", ")}`);
}

/** Collects figures, and logs each one with the host's load, because a run takes minutes. */
export class Figures {
  readonly list: Figure[] = [];
  readonly #site: ScenarioSite;

  constructor(site: ScenarioSite) {
    this.#site = site;
  }

  add(name: string, value: number, unit: FigureUnit): void {
    const { command, log } = this.#site.options;
    this.list.push({ name, value, unit, better: unit === "/s" ? "more" : "less" });
    log(
      `  ${command.label} ${name}: ${value.toFixed(0)} ${unit} (load ${loadavg()[0]!.toFixed(1)})`,
    );
  }

  /** Measures the duration of `work`, and the CPU time of `members`, which a busy host affects less. */
  async time(
    name: string,
    work: () => Promise<unknown>,
    members: readonly ClusterMember[] = [],
  ): Promise<void> {
    const cpuMs = (): number => totalCpuMs(members.flatMap(({ pid }) => pid ?? []));
    const startCpuMs = cpuMs();
    const startMs = performance.now();
    await work();
    this.add(name, performance.now() - startMs, "ms");
    if (members.length > 0) this.add(`${name}, CPU`, cpuMs() - startCpuMs, "ms");
  }
}
