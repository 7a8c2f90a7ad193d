/**
 * Measures Kvorum's DNS server: its throughput compared with Consul, and the delay until a write is
 * visible.
 */

import { execFile } from "node:child_process";
import { Resolver } from "node:dns/promises";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { Etcd } from "@kvorum/library";
import { findProgram, startConsul, TemporaryDirectory } from "@kvorum/testkit";
import { LoadError } from "../load-run.ts";
import { processUsage } from "../process-usage.ts";
import { type Figure, latencyFigures, type Scenario, type ScenarioSite } from "./scenario.ts";

const DNS_FLAGS = ["--listen-dns-urls=udp://127.0.0.1:0", "--dns-domain=consul"];
const SERVICES = Array.from({ length: 10 }, (_, index) => `service${index}`);
const INSTANCES = 10;
const A_RECORD_BYTES = 16;
const VISIBILITY_LIMIT_MS = 30_000;

interface DnsServer {
  readonly name: string;
  readonly pid: number;
  /** The URL of the server's Consul API. */
  readonly url: string;
  readonly dnsPort: number;
}

/** Measures the two servers sequentially, with the same registrations and the same queries. */
const throughputScenario: Scenario = {
  name: "dns queries",
  needsFlag: "--listen-dns-urls",
  needs: "dnsperf",
  async run(site) {
    if (!site.options.command.isKvorum) return [];
    const member = await site.startMember([
      ...DNS_FLAGS,
      "--listen-consul-urls=http://127.0.0.1:0",
    ]);
    const url = `http://127.0.0.1:${await loggedPort(member, "HTTP")}`;
    const figures = await measure(site, {
      name: "Kvorum",
      pid: member.pid!,
      url,
      dnsPort: await loggedPort(member, "DNS"),
    });
    if (findProgram("consul") === null) {
      site.options.log("dns queries: consul is not on PATH, so there is no comparison");
      return figures;
    }
    const consul = await startConsul();
    site.onDispose(() => consul.process.stop());
    return [
      ...figures,
      ...(await measure(site, { ...consul, name: "Consul", pid: consul.process.pid })),
    ];
  },
};

/**
 * Writes to the leader and queries a follower. Two latencies are reported: one starts when the
 * write is sent, and the other when it is acknowledged.
 */
const latencyScenario: Scenario = {
  name: "dns change latency",
  needsFlag: "--listen-dns-urls",
  async run(site) {
    if (!site.options.command.isKvorum) return [];
    const cluster = await site.startCluster(DNS_FLAGS);
    const etcd = new Etcd((await cluster.leader()).clientUrl);
    site.onDispose(async () => etcd.close());
    const dnsPort = await loggedPort((await cluster.followers())[0]!, "DNS");
    const [warmUp, count] = site.options.isQuick ? [1, 5] : [50, 300];
    const sinceSentUs: number[] = [];
    const sinceAcknowledgedUs: number[] = [];
    for (let change = 0; change < warmUp + count; change++) {
      const host = `10.0.${change >> 8}.${change & 255}`;
      const sentMs = performance.now();
      const [acknowledgedMs, visibleMs] = await Promise.all([
        etcd.put("services/web/1", `{"address":"${host}:80"}`).then(() => performance.now()),
        untilResolved(dnsPort, "web", (hosts) => hosts[0] === host),
      ]);
      if (change < warmUp) continue;
      sinceSentUs.push((visibleMs - sentMs) * 1000);
      sinceAcknowledgedUs.push(Math.max(0, visibleMs - acknowledgedMs) * 1000);
    }
    return [
      ...latencyFigures("write sent to DNS", percentiles(sinceSentUs)),
      ...latencyFigures("write acknowledged to DNS", percentiles(sinceAcknowledgedUs)),
    ];
  },
};

export const dnsScenarios: readonly Scenario[] = [throughputScenario, latencyScenario];

function percentiles(timesUs: readonly number[]): { p50Us: number; p99Us: number } {
  const sorted = timesUs.toSorted((a, b) => a - b);
  const at = (rank: number): number => sorted[Math.floor(rank * sorted.length)]!;
  return { p50Us: at(0.5), p99Us: at(0.99) };
}

async function measure(site: ScenarioSite, server: DnsServer): Promise<Figure[]> {
  const { durationMs, isQuick } = site.options;
  const services = isQuick ? SERVICES.slice(0, 1) : SERVICES;
  for (const [index, Name] of services.entries()) {
    for (let id = 0; id < INSTANCES; id++) {
      const body = JSON.stringify({
        ID: `${Name}-${id}`,
        Name,
        Address: `10.0.${index}.${id}`,
        Port: 80,
      });
      const response = await fetch(`${server.url}/v1/agent/service/register`, {
        method: "PUT",
        body,
      });
      if (!response.ok) throw new LoadError(`${server.name}: ${await response.text()}`);
    }
  }
  for (const service of services) {
    // Consul's agent publishes registrations in the background.
    const url = `${server.url}/v1/catalog/service/${service}`;
    while (((await (await fetch(url)).json()) as unknown[]).length < INSTANCES) await sleep(20);
  }
  using directory = TemporaryDirectory.create({ name: "dnsperf" });
  const file = join(directory.path, "queries");
  writeFileSync(file, services.map((service) => `${service}.service.consul A\n`).join(""));
  if (!isQuick) await dnsperf(server, file, 2000);
  const cpuMs = (): number => processUsage(server.pid)?.cpuMs ?? 0;
  const startCpuMs = cpuMs();
  const { completed, perSecond } = await dnsperf(server, file, durationMs);
  return [
    { name: `${server.name}, queries`, value: perSecond, unit: "/s", better: "more" },
    {
      name: `${server.name}, CPU for 1,000 queries`,
      value: ((cpuMs() - startCpuMs) * 1000) / completed,
      unit: "ms",
      better: "less",
    },
  ];
}

/**
 * Runs dnsperf with EDNS0, because Consul otherwise returns only three records.
 * @throws LoadError if a response is incorrect.
 */
async function dnsperf({ dnsPort, name }: DnsServer, file: string, durationMs: number) {
  const args = [
    "-s",
    "127.0.0.1",
    "-p",
    String(dnsPort),
    "-d",
    file,
    "-e",
    "-c",
    "4",
    "-l",
    String(durationMs / 1000),
  ];
  const { stdout } = await promisify(execFile)("dnsperf", args);
  const number = (pattern: RegExp): number => Number(pattern.exec(stdout)?.[1]);
  const completed = number(/Queries completed:\s+(\d+)/);
  const isCorrect =
    number(/NOERROR (\d+)/) === completed && number(/response (\d+)/) > INSTANCES * A_RECORD_BYTES;
  if (!isCorrect) throw new LoadError(`${name} returned errors or incomplete answers:\n${stdout}`);
  return { completed, perSecond: number(/Queries per second:\s+([\d.]+)/) };
}

/**
 * Queries in a tight loop, and returns the time of the first response that `isExpected` accepts.
 */
async function untilResolved(
  port: number,
  service: string,
  isExpected: (hosts: string[]) => boolean,
): Promise<number> {
  const resolver = new Resolver();
  resolver.setServers([`127.0.0.1:${port}`]);
  const deadlineMs = performance.now() + VISIBILITY_LIMIT_MS;
  let lastError: unknown;
  while (performance.now() < deadlineMs) {
    try {
      if (isExpected(await resolver.resolve4(`${service}.service.consul`)))
        return performance.now();
    } catch (error) {
      lastError = error;
    }
  }
  throw new LoadError("the change did not appear in DNS", { cause: lastError });
}

/** Returns the port that the member chose for a listener. */
async function loggedPort(
  member: { readonly output: string },
  protocol: "DNS" | "HTTP",
): Promise<number> {
  const pattern = RegExp(`"serving ${protocol}","address":"127\\.0\\.0\\.1:(\\d+)"`);
  const deadlineMs = performance.now() + VISIBILITY_LIMIT_MS;
  while (!pattern.test(member.output)) {
    if (performance.now() > deadlineMs)
      throw new LoadError(`the member does not serve ${protocol}`);
    await sleep(10);
  }
  return Number(pattern.exec(member.output)![1]);
}
