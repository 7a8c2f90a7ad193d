/** `/v2/stats`: statistics for this member, its followers and its v2 store. */

import { formatDuration } from "@kvorum/base";
import type { AppendStatistics, AppendTraffic } from "@kvorum/member";
import { memberIdText } from "@kvorum/store";
import type { GrpcMember } from "../calls/grpc-member.ts";
import type { HttpExchange } from "../http/exchange.ts";
import { notFound } from "../http/plain-response.ts";
import { allowsMethod, respondJson, responseMessage } from "./plain.ts";

export interface StatsApiOptions {
  readonly member: GrpcMember;
  readonly name: string;
  readonly appends: AppendStatistics;
  /** Returns the monotonic time at which the member learned of its latest leader. */
  readonly leaderSinceMs: () => number;
}

/**
 * The value reported as a follower's minimum latency until the follower first responds, as in etcd.
 */
const NO_MINIMUM = 2 ** 63;

export class StatsApi {
  readonly #options: StatsApiOptions;
  readonly #startedMs: number;

  constructor(options: StatsApiOptions) {
    this.#options = options;
    this.#startedMs = options.member.wallMs;
  }

  /** @param path - the part of the request path after `/v2/stats`. */
  handle(exchange: HttpExchange, path: string): void {
    const response = { "/self": this.#self, "/leader": this.#followers, "/store": this.#store }[
      path
    ];
    if (response === undefined) notFound(exchange);
    else if (allowsMethod(exchange, ["GET"])) response.call(this, exchange);
  }

  #self(exchange: HttpExchange): void {
    const { member, name, appends } = this.#options;
    const id = member.replica.status.leaderId;
    const uptimeMs = id === 0n ? 0 : Math.round(member.nowMs - this.#options.leaderSinceMs());
    const isLeader = id === member.id;
    respondJson(
      exchange,
      200,
      JSON.stringify({
        name,
        id: memberIdText(member.id),
        state: isLeader ? "StateLeader" : "StateFollower",
        startTime: new Date(this.#startedMs).toISOString(),
        leaderInfo: {
          leader: id === 0n ? "" : memberIdText(id),
          uptime: formatDuration(BigInt(uptimeMs) * 1_000_000n),
          startTime: new Date(member.wallMs - uptimeMs).toISOString(),
        },
        recvAppendRequestCnt: appends.received.count,
        ...ratesOf("recv", appends.received, member.nowMs),
        sendAppendRequestCnt: appends.sent.count,
        ...ratesOf("send", appends.sent, member.nowMs),
      }),
    );
  }

  #followers(exchange: HttpExchange): void {
    const { member, appends } = this.#options;
    if (member.replica.status.leaderId !== member.id) {
      responseMessage(exchange, 403, "not current leader");
      return;
    }
    const followers: { [id: string]: object } = {};
    for (const { id } of member.store.members.list) {
      const follower = id === member.id ? null : appends.follower(id);
      if (follower === null) continue;
      const { minimumMs } = follower;
      followers[memberIdText(id)] = {
        latency: {
          current: follower.currentMs,
          average: follower.averageMs,
          standardDeviation: follower.standardDeviationMs,
          minimum: Number.isFinite(minimumMs) ? minimumMs : NO_MINIMUM,
          maximum: follower.maximumMs,
        },
        counts: { fail: follower.failures, success: follower.successes },
      };
    }
    respondJson(exchange, 200, JSON.stringify({ leader: memberIdText(member.id), followers }));
  }

  #store(exchange: HttpExchange): void {
    const { counters, watchersCount } = this.#options.member.store.keyspace;
    const { gets, sets, deletes, updates, creates, compareAndSwaps, compareAndDeletes } = counters;
    respondJson(
      exchange,
      200,
      JSON.stringify({
        getsSuccess: gets.succeeded + counters.recursiveGets.succeeded,
        getsFail: gets.failed + counters.recursiveGets.failed,
        setsSuccess: sets.succeeded,
        setsFail: sets.failed,
        deleteSuccess: deletes.succeeded,
        deleteFail: deletes.failed,
        updateSuccess: updates.succeeded,
        updateFail: updates.failed,
        createSuccess: creates.succeeded,
        createFail: creates.failed,
        compareAndSwapSuccess: compareAndSwaps.succeeded,
        compareAndSwapFail: compareAndSwaps.failed,
        compareAndDeleteSuccess: compareAndDeletes.succeeded,
        compareAndDeleteFail: compareAndDeletes.failed,
        expireCount: counters.expirations,
        watchers: watchersCount,
      }),
    );
  }
}

/** Returns the rate fields, which are omitted while there is no traffic. */
function ratesOf(direction: string, traffic: AppendTraffic, nowMs: number): object {
  const { messagesPerSecond, bytesPerSecond } = traffic.rate(nowMs);
  if (messagesPerSecond === 0) return {};
  return {
    [`${direction}PkgRate`]: messagesPerSecond,
    [`${direction}BandwidthRate`]: bytesPerSecond,
  };
}
