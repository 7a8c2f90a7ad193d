/**
 * The /health, /livez and /readyz endpoints: their checks, check order and response formats.
 * docs/spec/http.md 12 and 13.
 */

import { messageOf } from "@kvorum/base";
import type { ServerMetrics } from "../metrics/families.ts";
import type { HttpExchange } from "./exchange.ts";
import type { AlarmKind, MemberProbe } from "./member-probe.ts";
import { isGet, notFound, plainError } from "./plain-response.ts";

export type HealthMetrics = Pick<
  ServerMetrics,
  "healthSuccesses" | "healthFailures" | "healthcheck" | "healthchecks"
>;

export interface HealthCheck {
  readonly name: string;
  /** Returns null on success, or the reason for the failure. */
  readonly run: (probe: MemberProbe) => string | null | Promise<string | null>;
}

/** A reason of /health. A load balancer excludes it to keep using a member that hides its stall. */
const DISK_STALLED = "DISK_STALLED";

const serializableRead: HealthCheck = {
  name: "serializable_read",
  run: (probe) => readFailure(probe, "serializable"),
};

const livezChecks: readonly HealthCheck[] = [serializableRead];

const readyzChecks: readonly HealthCheck[] = [
  {
    name: "data_corruption",
    run: (probe) => (probe.alarms().includes("CORRUPT") ? "alarm activated: CORRUPT" : null),
  },
  serializableRead,
  {
    // In etcd, this is the check that a stalled disk fails.
    name: "linearizable_read",
    run: (probe) =>
      probe.isDiskStalled() ? "the disk is stalled" : readFailure(probe, "linearizable"),
  },
  {
    name: "non_learner",
    run: (probe) => (probe.isLearner() ? "not supported for learner" : null),
  },
];

async function readFailure(
  probe: MemberProbe,
  consistency: "serializable" | "linearizable",
): Promise<string | null> {
  try {
    await probe.read(consistency);
    return null;
  } catch (error) {
    return messageOf(error);
  }
}

export class HealthEndpoints {
  readonly #probe: MemberProbe;
  readonly #metrics: HealthMetrics;
  readonly #readyzChecks: readonly HealthCheck[];
  readonly #extraChecks: readonly HealthCheck[];

  constructor(
    probe: MemberProbe,
    metrics: HealthMetrics,
    extraReadyz: readonly HealthCheck[] = [],
  ) {
    this.#readyzChecks = [...readyzChecks, ...extraReadyz];
    this.#extraChecks = extraReadyz;
    this.#probe = probe;
    this.#metrics = metrics;
  }

  /**
   * Handles the request and returns true if `path` is a health endpoint. The response may be sent
   * asynchronously.
   */
  handle(exchange: HttpExchange, path: string, query: string): boolean {
    if (path === "/health") {
      if (isGet(exchange)) this.#respond(exchange, () => this.#health(exchange, query));
      return true;
    }
    return (
      this.#handleChecks(exchange, path, query, "livez", livezChecks) ||
      this.#handleChecks(exchange, path, query, "readyz", this.#readyzChecks)
    );
  }

  #handleChecks(
    exchange: HttpExchange,
    path: string,
    query: string,
    type: "livez" | "readyz",
    checks: readonly HealthCheck[],
  ): boolean {
    const root = `/${type}`;
    if (path !== root && !path.startsWith(`${root}/`)) return false;
    const parameters = new URLSearchParams(query);
    let chosen: readonly HealthCheck[];
    if (path === root) {
      const excluded = parameters.getAll("exclude");
      chosen = checks.filter((check) => !excluded.includes(check.name));
    } else {
      const name = path.slice(root.length + 1);
      chosen = checks.filter((check) => check.name === name);
      if (chosen.length === 0) {
        notFound(exchange);
        return true;
      }
    }
    if (isGet(exchange)) {
      const isVerbose = parameters.has("verbose");
      this.#respond(exchange, () => this.#runChecks(exchange, type, chosen, isVerbose));
    }
    return true;
  }

  /** Runs an asynchronous handler. An exception indicates a bug and yields a 500 response. */
  #respond(exchange: HttpExchange, run: () => Promise<void>): void {
    run().catch(() => plainError(exchange, 500, "500 Internal Server Error"));
  }

  async #health(exchange: HttpExchange, query: string): Promise<void> {
    const parameters = new URLSearchParams(query);
    const reason = await this.#healthFailure(
      parameters.getAll("exclude"),
      parameters.get("serializable") === "true",
    );
    if (reason === null) {
      this.#metrics.healthSuccesses.increment();
      const body = '{"health":"true","reason":""}';
      exchange.setHeader("Content-Length", String(body.length));
      exchange.setHeader("Content-Type", "text/plain; charset=utf-8");
      exchange.respond(200, body);
    } else {
      this.#metrics.healthFailures.increment();
      plainError(exchange, 503, JSON.stringify({ health: "false", reason }));
    }
  }

  async #healthFailure(
    excluded: readonly string[],
    isSerializable: boolean,
  ): Promise<string | null> {
    const probe = this.#probe;
    const alarm = probe.alarms().find((kind) => !excluded.includes(kind));
    if (alarm !== undefined) return alarmReason(alarm);
    if (!isSerializable && !probe.hasLeader()) return "RAFT NO LEADER";
    if (!isSerializable && probe.isDiskStalled() && !excluded.includes(DISK_STALLED))
      return DISK_STALLED;
    // Liveness probes are serializable, and a restart does not repair what these checks report.
    for (const { name, run } of isSerializable ? [] : this.#extraChecks) {
      const reason = excluded.includes(name) ? null : await run(probe);
      if (reason !== null) return reason;
    }
    const failure = await readFailure(probe, isSerializable ? "serializable" : "linearizable");
    return failure === null ? null : `RANGE ERROR:${failure}`;
  }

  async #runChecks(
    exchange: HttpExchange,
    type: "livez" | "readyz",
    checks: readonly HealthCheck[],
    isVerbose: boolean,
  ): Promise<void> {
    const failures = await Promise.all(checks.map((check) => check.run(this.#probe)));
    let lines = "";
    let isGood = true;
    for (let i = 0; i < checks.length; i++) {
      const { name } = checks[i]!;
      const failure = failures[i]!;
      this.#count(type, name, failure === null);
      if (failure !== null) isGood = false;
      lines += failure === null ? `[+]${name} ok\n` : `[-]${name} failed: ${failure}\n`;
    }
    if (!isGood) {
      plainError(exchange, 503, lines);
      return;
    }
    exchange.setHeader("Content-Type", "text/plain; charset=utf-8");
    exchange.setHeader("X-Content-Type-Options", "nosniff");
    exchange.respond(200, isVerbose ? `${lines}ok\n` : "ok\n");
  }

  #count(type: string, name: string, isGood: boolean): void {
    this.#metrics.healthcheck.child(type, name).set(isGood ? 1 : 0);
    this.#metrics.healthchecks.child(type, name, isGood ? "success" : "error").increment();
  }
}

function alarmReason(alarm: AlarmKind): string {
  return `ALARM ${alarm}`;
}
