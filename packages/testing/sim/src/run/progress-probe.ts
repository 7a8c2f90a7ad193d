/** A client that retries one write at the healed members until it succeeds, which shows P12. */

import type { SeededRandom } from "@kvorum/base";
import { etcdserverpb } from "@kvorum/proto";
import type { HistoryRecorder } from "@kvorum/testkit";
import type { SimulatedCluster, SimulatedMember } from "../cluster/cluster.ts";
import type { Scheduler } from "../environment/scheduler.ts";
import type { Administrator } from "./administrator.ts";
import type { RunLoop } from "./run-loop.ts";

const PROBE_TIMEOUT_MS = 1000;
export const PROBE_CLIENT = 1000;

interface ProgressProbeOptions {
  readonly loop: RunLoop;
  readonly scheduler: Scheduler;
  readonly cluster: SimulatedCluster;
  readonly administrator: Administrator;
  readonly recorder: HistoryRecorder;
  readonly random: SeededRandom;
  readonly healed: ReadonlySet<SimulatedMember>;
}

export class ProgressProbe {
  readonly #options: ProgressProbeOptions;
  isDone = false;

  constructor(options: ProgressProbeOptions) {
    this.#options = options;
  }

  start(): void {
    this.#attempt(0);
  }

  /**
   * If the leader is not among the healed members, only some of them may reach it. The others cannot
   * serve a write, and a series of attempts at those would use up the time limit by chance.
   */
  #probedMembers(): SimulatedMember[] {
    const { cluster } = this.#options;
    const leader = cluster.leader();
    const healed = cluster.serving().filter((member) => this.#options.healed.has(member));
    const connected = healed.filter((member) => leader === null || !cluster.isCut(member, leader));
    return connected.length > 0 ? connected : healed;
  }

  #attempt(attempt: number): void {
    const { loop, scheduler, cluster, recorder } = this.#options;
    if (this.isDone || loop.isFinished) return;
    const again = (delayMs: number): void => {
      scheduler.after(delayMs, () => this.#attempt(attempt + 1));
    };
    const members = this.#probedMembers();
    const member = members.length === 0 ? null : this.#options.random.pick(members);
    const connection = member === null ? null : cluster.connect(member);
    if (member === null || connection === null) {
      again(20);
      return;
    }
    const { credentials } = this.#options.administrator;
    if (credentials?.needsLogin === true) {
      credentials.login(connection, () => again(20));
      return;
    }
    const nowMs = (): number => scheduler.nowMs;
    const request = {
      ...etcdserverpb.createPutRequest(),
      key: new TextEncoder().encode("probe"),
      value: new TextEncoder().encode(`${PROBE_CLIENT}.${attempt}`),
    };
    const operation = recorder.call(
      { method: "Put", request },
      { client: PROBE_CLIENT, member: member.name, nowMs: nowMs() },
    );
    const any = operation as unknown as Parameters<HistoryRecorder["failed"]>[0];
    let isOpen = true;
    const end = (how: () => void, delayMs: number | null): void => {
      if (!isOpen) return;
      isOpen = false;
      timer.cancel();
      how();
      if (delayMs !== null) again(delayMs);
    };
    const timer = scheduler.after(PROBE_TIMEOUT_MS, () => {
      end(() => recorder.unknown(any, "probe timed out", nowMs()), 0);
      cancel();
    });
    const cancel = connection.unary(
      "/etcdserverpb.KV/Put",
      etcdserverpb.encodePutRequest(request),
      { timeoutMs: null, ...(credentials === null ? {} : { metadata: credentials.metadata }) },
      {
        responded: (message) =>
          end(() => {
            recorder.done(operation, etcdserverpb.decodePutResponse(message), nowMs());
            this.isDone = true;
            loop.note("the probe's write succeeded");
          }, null),
        // A write that exceeds the quota will never succeed, so its rejection also counts as
        // progress.
        failed: (error) =>
          end(() => {
            credentials?.rejected(error.message);
            recorder.failed(any, error, nowMs());
            if (error.message.includes("database space exceeded")) this.isDone = true;
          }, 20),
        lost: (reason) => end(() => recorder.unknown(any, reason, nowMs()), 20),
      },
    );
  }
}
