/**
 * Gives each member its own network namespace, joined by a bridge, with packet filters that block
 * individual directions or drop a percentage of packets. See docs/spec/reliability.md 6.
 *
 * Addresses come from 198.18.0.0/15, which RFC 2544 reserves for testing, so they cannot refer to
 * real hosts. The harness reaches every member through the bridge. Filters match only member
 * addresses, so clients stay connected while members are partitioned.
 *
 * The name of every resource includes this process's ID. Resources are removed by dispose(), or at
 * process exit at the latest. The next run removes those left by a killed process.
 */

import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { assert } from "@kvorum/base";
import { findProgram } from "../process/programs.ts";

const MAX_MEMBERS = 9;
/** The host part of the harness's address on the bridge. */
const HARNESS_HOST = 254;
const NAME_PREFIX = "kvorum-";
const LINK_PREFIX = "kv";
/** The longest delay in the queue of a throttled link. */
const QUEUE_SECONDS = 0.2;

let networksMade = 0;

export class NamespaceNetwork {
  readonly membersCount: number;
  readonly #bridge: string;
  /** A tag that is included in the names of the bridge, the namespaces and the links. */
  readonly #tag: string;
  readonly #subnet: string;
  /** Whether each directed link drops all packets, indexed by [to][from]. */
  readonly #isCut: boolean[][];
  /** Packet loss percentage of each directed link, indexed by [to][from]. */
  readonly #lossPercent: number[][];
  readonly #onExit = (): void => this.dispose();
  #isThrottled = false;
  #isDisposed = false;

  private constructor(membersCount: number) {
    assert(membersCount >= 1 && membersCount <= MAX_MEMBERS, `${membersCount} members`);
    this.membersCount = membersCount;
    this.#tag = `${process.pid.toString(36)}x${networksMade++}`;
    this.#bridge = `${LINK_PREFIX}${this.#tag}b`;
    this.#subnet = freeSubnet();
    this.#isCut = matrix(membersCount, false);
    this.#lossPercent = matrix(membersCount, 0);
  }

  /** Returns a test's `skip` option: false, or the reason why namespaces cannot be created here. */
  static skip(): string | false {
    for (const program of ["ip", "nft"]) {
      if (findProgram(program) === null) return `not on PATH: ${program}`;
    }
    const name = `${NAME_PREFIX}${process.pid.toString(36)}-probe`;
    try {
      run("ip", ["netns", "add", name]);
    } catch (error) {
      return `network namespaces are not permitted here: ${firstLine(error)}`;
    }
    try {
      run("ip", ["netns", "exec", name, "nft", "list", "tables"]);
    } catch (error) {
      return `packet filters do not work here: ${firstLine(error)}`;
    } finally {
      run("ip", ["netns", "delete", name]);
    }
    return false;
  }

  static create(membersCount: number): NamespaceNetwork {
    removeLeftovers();
    const network = new NamespaceNetwork(membersCount);
    process.once("exit", network.#onExit);
    try {
      network.#build();
    } catch (error) {
      network.dispose();
      throw error;
    }
    return network;
  }

  /** The address at which members can reach the harness. */
  get harnessAddress(): string {
    return `${this.#subnet}.${HARNESS_HOST}`;
  }

  /** Returns the address of the member with this zero-based index. */
  address(member: number): string {
    assert(member >= 0 && member < this.membersCount, `member ${member}`);
    return `${this.#subnet}.${member + 1}`;
  }

  /** Returns the command prefix that runs a program inside the member's namespace. */
  launcher(member: number): readonly string[] {
    return ["ip", "netns", "exec", this.#namespace(member)];
  }

  /** Drops every packet that `from` sends to `to`. */
  cutOneWay(link: { readonly from: number; readonly to: number }): void {
    this.#isCut[link.to]![link.from] = true;
    this.#applyFilters(link.to);
  }

  /** Drops every packet between the two groups, in both directions. */
  cut(groupA: readonly number[], groupB: readonly number[]): void {
    for (const a of groupA) {
      for (const b of groupB) {
        this.#isCut[a]![b] = true;
        this.#isCut[b]![a] = true;
      }
    }
    for (const member of new Set([...groupA, ...groupB])) this.#applyFilters(member);
  }

  /**
   * Restricts each member to its two neighbors in a ring, so that members see different,
   * overlapping majorities.
   */
  cutToRing(): void {
    const count = this.membersCount;
    for (let to = 0; to < count; to++) {
      for (let from = 0; from < count; from++) {
        const distance = Math.min((from - to + count) % count, (to - from + count) % count);
        this.#isCut[to]![from] = distance > 1;
      }
      this.#applyFilters(to);
    }
  }

  /** Randomly drops `percent` percent of the packets between members, or only to and from `member`. */
  lose(percent: number, member?: number): void {
    for (const [to, row] of this.#lossPercent.entries()) {
      if (member === undefined || member === to) row.fill(percent);
      else row[member] = percent;
      this.#applyFilters(to);
    }
  }

  /** Resets the connections between `member` and its peers, so that their buffered data is lost. */
  refuse(member: number): void {
    const peers = `ip saddr != ${this.harnessAddress}`;
    this.#replaceRules(member, "input", [
      `iif eth0 ${peers} meta l4proto tcp reject with tcp reset`,
    ]);
  }

  /** Ends `refuse`, and keeps the other faults. */
  accept(member: number): void {
    this.#applyFilters(member);
  }

  /** Limits the bandwidth of each link to and from `member`. It needs `tc`. */
  throttle(member: number, bytesPerSecond: number): void {
    // With the default burst of one packet, late timers on a busy host would lower the rate.
    const burstBytes = Math.ceil(bytesPerSecond * QUEUE_SECONDS);
    for (let from = 0; from < this.membersCount; from++) {
      const classes = ["qdisc add dev eth0 root handle 1: htb"];
      const rules = [];
      for (let to = 0; to < this.membersCount; to++) {
        if (to === from || (to !== member && from !== member)) continue;
        classes.push(
          `class add dev eth0 parent 1: classid 1:${to + 1} htb rate ${bytesPerSecond}bps burst ${burstBytes} cburst ${burstBytes} quantum 1500`,
          `qdisc add dev eth0 parent 1:${to + 1} bfifo limit ${Math.ceil(bytesPerSecond * QUEUE_SECONDS)}`,
        );
        rules.push(`ip daddr ${this.address(to)} meta priority set "1:${to + 1}"`);
      }
      this.#runInside(from, ["ip", "link", "set", "eth0", "gso_max_size", "1500"]);
      this.#runInside(from, ["tc", "-batch", "-"], classes.join("\n"));
      this.#replaceRules(from, "output", rules);
    }
    this.#isThrottled = true;
  }

  /** Removes all partitions, packet loss and bandwidth limits. */
  heal(): void {
    for (let from = 0; this.#isThrottled && from < this.membersCount; from++) {
      this.#runInside(from, ["tc", "qdisc", "delete", "dev", "eth0", "root"]);
    }
    this.#isThrottled = false;
    for (let to = 0; to < this.membersCount; to++) {
      this.#isCut[to]!.fill(false);
      this.#lossPercent[to]!.fill(0);
      this.#applyFilters(to);
    }
  }

  /**
   * Removes the namespaces, links and bridge. Idempotent. Processes in the namespaces must have
   * exited.
   */
  dispose(): void {
    if (this.#isDisposed) return;
    this.#isDisposed = true;
    process.removeListener("exit", this.#onExit);
    for (let member = 0; member < this.membersCount; member++) {
      // The kernel removes the outer end of the link only after all processes in the namespace have
      // exited. Deleting the link explicitly works even if a process is still running.
      runQuietly("ip", ["link", "delete", this.#outerLink(member)]);
      runQuietly("ip", ["netns", "delete", this.#namespace(member)]);
    }
    runQuietly("ip", ["link", "delete", this.#bridge]);
  }

  [Symbol.dispose](): void {
    this.dispose();
  }

  #namespace(member: number): string {
    return `${NAME_PREFIX}${this.#tag}-${member}`;
  }

  #outerLink(member: number): string {
    return `${LINK_PREFIX}${this.#tag}m${member}`;
  }

  #build(): void {
    const lines = [
      `link add ${this.#bridge} type bridge`,
      `address add ${this.#subnet}.${HARNESS_HOST}/24 dev ${this.#bridge}`,
      `link set ${this.#bridge} up`,
    ];
    for (let member = 0; member < this.membersCount; member++) {
      const namespace = this.#namespace(member);
      const outer = this.#outerLink(member);
      run("ip", ["netns", "add", namespace]);
      lines.push(
        `link add ${outer} type veth peer name eth0 netns ${namespace}`,
        `link set ${outer} master ${this.#bridge} up`,
      );
    }
    run("ip", ["-batch", "-"], lines.join("\n"));
    for (let member = 0; member < this.membersCount; member++) {
      const inside = [
        `address add ${this.address(member)}/24 dev eth0`,
        "link set eth0 up",
        "link set lo up",
      ];
      run("ip", ["-netns", this.#namespace(member), "-batch", "-"], inside.join("\n"));
    }
  }

  /** Atomically replaces the filter rules in the member's namespace. */
  #applyFilters(to: number): void {
    const rules: string[] = [];
    for (let from = 0; from < this.membersCount; from++) {
      if (from === to) continue;
      const percent = this.#lossPercent[to]![from]!;
      if (this.#isCut[to]![from]!) rules.push(`ip saddr ${this.address(from)} drop`);
      else if (percent > 0) {
        rules.push(`ip saddr ${this.address(from)} numgen random mod 100 < ${percent} drop`);
      }
    }
    this.#replaceRules(to, "input", rules);
  }

  #replaceRules(member: number, hook: "input" | "output", rules: readonly string[]): void {
    const table = `table inet faults_${hook}`;
    const script = [
      table,
      `delete ${table}`,
      `${table} {`,
      `chain faults { type filter hook ${hook} priority 0; policy accept;`,
      ...rules,
      "}",
      "}",
      "",
    ].join("\n");
    this.#runInside(member, ["nft", "-f", "-"], script);
  }

  #runInside(member: number, command: readonly string[], input = ""): void {
    const [program, ...args] = [...this.launcher(member), ...command];
    run(program!, args, input);
  }
}

/** Returns an unused /24 subnet of 198.18.0.0/15, the range that is reserved for testing. */
function freeSubnet(): string {
  const taken = run("ip", ["-4", "-oneline", "address", "show"]);
  // Start at a PID-based offset, so that concurrent runs pick different blocks.
  const first = process.pid + networksMade;
  for (let i = 0; i < 512; i++) {
    const block = (first + i) % 512;
    const subnet = `198.${18 + (block >> 8)}.${block & 255}`;
    if (!taken.includes(` ${subnet}.`)) return subnet;
  }
  throw new Error("no free block of test addresses");
}

/** Removes namespaces and links left by processes that have exited. */
function removeLeftovers(): void {
  const isOrphan = (tag: string): boolean => {
    const pid = Number.parseInt(tag.slice(0, tag.lastIndexOf("x")), 36);
    return Number.isInteger(pid) && !existsSync(`/proc/${pid}`);
  };
  for (const line of run("ip", ["netns", "list"]).split("\n")) {
    const match = /^kvorum-([0-9a-z]+x\d+)-\d+/.exec(line);
    if (match !== null && isOrphan(match[1]!)) {
      runQuietly("ip", ["netns", "delete", match[0]]);
    }
  }
  for (const line of run("ip", ["-oneline", "link", "show"]).split("\n")) {
    const match = /^\d+: (kv([0-9a-z]+x\d+)(?:b|m\d))[:@]/.exec(line);
    if (match !== null && isOrphan(match[2]!)) runQuietly("ip", ["link", "delete", match[1]!]);
  }
}

function matrix<T>(size: number, value: T): T[][] {
  return Array.from({ length: size }, () => new Array<T>(size).fill(value));
}

/** @throws Error containing the program's error output. */
function run(program: string, args: readonly string[], input = ""): string {
  try {
    return execFileSync(program, args, {
      input,
      encoding: "utf8",
      stdio: ["pipe", "pipe", "pipe"],
    });
  } catch (error) {
    const { stderr } = error as { stderr?: string };
    throw new Error(`${program} ${args.join(" ")}: ${stderr || String(error)}\n${input}`, {
      cause: error,
    });
  }
}

/** Runs a removal command, ignoring "not found" errors. */
function runQuietly(program: string, args: readonly string[]): void {
  try {
    run(program, args);
  } catch (error) {
    if (!/Cannot find device|No such file|does not exist/.test(String(error))) throw error;
  }
}

function firstLine(error: unknown): string {
  return (error instanceof Error ? error.message : String(error)).split("\n", 1)[0]!;
}
