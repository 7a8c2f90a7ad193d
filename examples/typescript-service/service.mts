import { setTimeout as sleep } from "node:timers/promises";
import { ClientError, Election, type Etcd, type Leadership, LiveValue } from "kvorum";

export interface Config {
  readonly message: string;
  readonly intervalMs: number;
}

export interface ServiceOptions {
  readonly name: string;
  readonly signal: AbortSignal;
  readonly log: (line: string) => void;
}

const DEFAULTS: Config = { message: "hello", intervalMs: 1000 };

function isConfig(value: unknown): value is Config {
  const { message, intervalMs } = (value ?? {}) as Record<string, unknown>;
  const isInterval = typeof intervalMs === "number" && intervalMs >= 10 && intervalMs <= 3_600_000;
  return typeof message === "string" && isInterval;
}

/** Publishes a report periodically while this instance leads. Resigns and returns once `signal` is aborted. */
export async function runService(etcd: Etcd, { name, signal, log }: ServiceOptions): Promise<void> {
  async function lead(leadership: Leadership, config: LiveValue<Config>): Promise<void> {
    log(`${name} leads`);
    // This signal is aborted both at shutdown and if the leadership is lost.
    const stopped = leadership.signal;
    for (;;) {
      if (config.failure) throw config.failure;
      // `current` follows the key, and keeps its last valid value.
      const { message, intervalMs } = config.current ?? DEFAULTS;
      if (config.error !== null) log(`ignoring the new configuration: ${config.error.message}`);
      try {
        // The condition stops a paused process that has not noticed the loss of its leadership.
        const write = { put: "reporter/report", value: `${message} from ${name}` };
        await etcd.transaction({ if: [leadership.condition], do: [write] }, { signal: stopped });
      } catch (error) {
        if (stopped.aborted || !(error instanceof ClientError)) throw error;
        log(`the report failed: ${error.message}`);
      }
      await sleep(intervalMs, undefined, { signal: stopped });
    }
  }

  try {
    await using config = await LiveValue.open(etcd.json(isConfig), "reporter/config", { signal });
    const election = new Election(etcd, "reporter/leader");
    await election.run(name, (leadership) => lead(leadership, config), { signal, ttlSeconds: 10 });
  } catch (error) {
    if (!signal.aborted) throw error;
  }
}
