/** Obtains a member ID for a process without data: removes the replaced member and adds a learner. */

import type { etcdserverpb } from "@kvorum/proto";
import type { FirstStartHost, FoundCluster } from "@kvorum/server/extension";
import { cluster, pause } from "@kvorum/transport";
import type { ClusterApi } from "./cluster-api.ts";
import type { Flags } from "./flags.ts";
import { JoinError, TransientError, waitLogger } from "./join-error.ts";
import { DIAL_TIMEOUT_MS, RETRY_INTERVAL_MS } from "./limits.ts";
import { isClusterAbsent } from "./local-checks.ts";
import { describe, hasStarted, type Joiner, nextJoinStep } from "./plan.ts";

type Member = etcdserverpb.Member;
type Api = Pick<ClusterApi, "call" | "metrics">;

interface Membership {
  readonly clusterId: bigint;
  readonly members: readonly Member[];
}

export class Admission {
  readonly #host: FirstStartHost<Flags>;
  readonly #api: Api;
  readonly #joiner: Joiner;
  /** Cleared once the cluster has responded. */
  #mayBootstrap: boolean;
  /** The member to replace, and the time since which it has been continuously unresponsive. */
  #silence: { readonly id: bigint; readonly sinceMs: number } | null = null;
  #hasFoundReplaced = false;

  constructor(host: FirstStartHost<Flags>, api: Api, mayBootstrap: boolean) {
    const { config, flags } = host;
    this.#host = host;
    this.#api = api;
    this.#mayBootstrap = mayBootstrap;
    this.#joiner = {
      name: config.name,
      peerUrls: config.initialAdvertisePeerUrls.map(({ text }) => text),
      replaces: flags["join-replace"],
    };
  }

  /**
   * Retries transient failures indefinitely.
   * @throws JoinError
   */
  async run(): Promise<FoundCluster> {
    const { clock, log, timers } = this.#host;
    const logWait = waitLogger(log, clock, "waiting to join the cluster");
    for (;;) {
      try {
        const found = await this.#step();
        if (found !== null) return found;
      } catch (error) {
        if (!(error instanceof TransientError)) throw error;
        logWait(error.message);
        await pause(RETRY_INTERVAL_MS, undefined, timers);
      }
    }
  }

  /**
   * Returns null after changing the membership, in which case the member list must be read again.
   */
  async #step(): Promise<FoundCluster | null> {
    const { log } = this.#host;
    if (this.#mayBootstrap && (await isClusterAbsent(this.#host))) {
      log.warn("nothing listens at the --join URLs; bootstrapping a new cluster");
      return { kind: "new" };
    }
    const silence = this.#silence;
    this.#silence = null;
    const membership = await this.#membership();
    this.#mayBootstrap = false;
    const step = nextJoinStep(membership.members, this.#joiner);
    switch (step.action) {
      case "remove":
        this.#hasFoundReplaced = true;
        await this.#remove(
          step.member,
          membership,
          silence?.id === step.member.ID ? silence : null,
        );
        return null;
      case "add":
        await this.#add(membership);
        return null;
      case "start":
        log.info("joining the cluster", { "member-id": step.member.ID.toString(16) });
        return { kind: "existing", ...membership, memberId: step.member.ID };
    }
  }

  async #membership(): Promise<Membership> {
    const list = async (linearizable: boolean): Promise<Membership> => {
      const { header, members } = await this.#api.call(cluster.memberList, { linearizable });
      return { clusterId: header?.clusterId ?? 0n, members };
    };
    // Read the member list without requiring a quorum. If an operator has added this member as a
    // voter, the cluster may have no quorum until this member starts.
    const local = await list(false).catch(async (error: unknown) => {
      if (error instanceof TransientError) await this.#rejectPeerUrls();
      throw error;
    });
    const step = nextJoinStep(local.members, this.#joiner);
    return step.action === "start" && !step.member.isLearner ? local : await list(true);
  }

  /**
   * Rejects peer URLs in `--join`. Passing peer URLs is an easy mistake, because
   * `--initial-cluster` takes them.
   * @throws JoinError
   */
  async #rejectPeerUrls(): Promise<void> {
    const { flags, peers } = this.#host;
    const views = await Promise.all(
      flags.join.map(({ text }) =>
        peers.members([text], { timeoutMs: DIAL_TIMEOUT_MS }).catch(() => null),
      ),
    );
    const view = views.find((candidate) => candidate !== null);
    if (view === undefined) return;
    const url = flags.join[views.indexOf(view)]!.text;
    const clientUrls = view.members.flatMap(({ clientURLs }) => clientURLs);
    throw new JoinError(`${url} is a peer URL, but --join takes client URLs: ${clientUrls.join()}`);
  }

  async #remove(
    target: Member,
    membership: Membership,
    silence: { readonly sinceMs: number } | null,
  ): Promise<void> {
    const { clock, flags, log } = this.#host;
    const probedMs = clock.monotonicMs();
    const failures = await this.#probe(membership);
    if (!failures.has(target)) throw runningError(target);
    // Require responses from a majority. Otherwise, the member to replace might only appear
    // unresponsive because of a problem with this host's network or certificates.
    requireMajority(membership, failures);
    const sinceMs = silence?.sinceMs ?? probedMs;
    this.#silence = { id: target.ID, sinceMs };
    const requiredMs = flags["join-replace-after"];
    if (clock.monotonicMs() - sinceMs < requiredMs) {
      throw new TransientError(
        `member ${describe(target)} will be removed once it has been unresponsive for ${requiredMs / 1000}s`,
      );
    }
    if (await this.#servesClients(target)) throw runningError(target);
    await this.#requireDisconnected(target, membership);
    await this.#api.call(cluster.memberRemove, { ID: target.ID });
    log.warn("removed the replaced member", { member: describe(target) });
  }

  /**
   * Whether the member responds to client requests. A firewall may block only the peer port of a
   * healthy member. Because the calls carry credentials, only the `--join` URLs are tried, starting
   * with the member's URLs.
   */
  async #servesClients({ ID, clientURLs }: Member): Promise<boolean> {
    const urls = this.#host.flags.join.map(({ text }) => text);
    const preferred = urls.filter((url) => clientURLs.includes(url));
    const { header } = await this.#api.call(cluster.memberList, {}, preferred);
    return header?.memberId === ID;
  }

  /**
   * Requires the cluster's evidence that `target` is dead, because a healthy member may be
   * unreachable only from this host. The leader must report that it has no connection to `target`,
   * and no other member may report one.
   * @throws JoinError if a member is connected; TransientError if the leader's report is missing.
   */
  async #requireDisconnected(target: Member, { members }: Membership): Promise<void> {
    const others = members.filter((member) => member !== target);
    const urls = new Set([
      ...this.#host.flags.join.map(({ text }) => text),
      ...others.flatMap(({ clientURLs }) => clientURLs),
    ]);
    const failures: string[] = [];
    const readings = await Promise.all(
      [...urls].map((url) =>
        this.#api.metrics(url).catch((error: Error) => {
          failures.push(`${url}: ${error.message}`);
          return null;
        }),
      ),
    );
    let hasLeaderReport = false;
    for (const reading of readings) {
      // An advertised URL such as localhost may lead to a different member or cluster.
      const reporter = members.find(({ ID }) => ID.toString(16) === reading?.id);
      if (reading === null || reporter === undefined) continue;
      if (reporter === target) throw runningError(target);
      if ((reading.values[`link:${target.ID.toString(16)}`] ?? 0) > 0) {
        throw new JoinError(
          `member ${describe(target)} does not respond to this host, but member ` +
            `${describe(reporter)} is connected to it; check the network from this host to ` +
            `${target.peerURLs.join()}, or stop the member first`,
        );
      }
      hasLeaderReport ||= reading.values["isLeader"] === 1;
    }
    if (hasLeaderReport) return;
    const advice =
      `cannot read the leader's /metrics to confirm that member ${describe(target)} is dead; ` +
      "add a URL that serves them to --join, or run 'etcdctl member remove'";
    throw new TransientError([advice, ...failures.sort()].join("; "));
  }

  async #add(membership: Membership): Promise<void> {
    const { name, peerUrls, replaces } = this.#joiner;
    const failures = await this.#probe(membership);
    requireMajority(membership, failures);
    // The member to replace may have been removed before a restart. If a different member is dead,
    // however, assume that the name is a typo.
    const dead = [...failures.keys()].filter(hasStarted);
    if (replaces !== "" && replaces !== name && !this.#hasFoundReplaced && dead.length > 0) {
      throw new JoinError(
        `no member has the name or ID ${JSON.stringify(replaces)}; ` +
          `unresponsive members: ${dead.map(describe).join(", ")}`,
      );
    }
    try {
      await this.#api.call(cluster.memberAdd, { peerURLs: [...peerUrls], isLearner: true });
    } catch (error) {
      const learners = membership.members.filter(({ isLearner }) => isLearner);
      if (!(error instanceof TransientError) || learners.length === 0) throw error;
      throw new TransientError(`${error.message}; learners: ${learners.map(describe).join(", ")}`);
    }
    this.#host.log.info("added this member as a learner", { "peer-urls": peerUrls });
  }

  /** Returns the members that do not respond at their peer URLs, with the reasons. */
  async #probe({ clusterId, members }: Membership): Promise<Map<Member, string>> {
    const failures = new Map<Member, string>();
    const reasons = await Promise.all(
      members.map(({ peerURLs }) =>
        this.#host.peers.members(peerURLs, { timeoutMs: DIAL_TIMEOUT_MS }).then(
          (view) => (view.clusterId === clusterId ? null : "it belongs to another cluster"),
          (error: Error) => error.message,
        ),
      ),
    );
    for (const [at, reason] of reasons.entries()) {
      if (reason !== null) failures.set(members[at]!, reason);
    }
    return failures;
  }
}

function runningError(member: Member): JoinError {
  return new JoinError(
    `member ${describe(member)} is running; stop it first, or start without --join-replace`,
  );
}

/** @throws TransientError */
function requireMajority({ members }: Membership, failures: ReadonlyMap<Member, string>): void {
  const voters = members.filter(({ isLearner }) => !isLearner);
  const failed = voters.filter((voter) => failures.has(voter));
  if (2 * failed.length < voters.length) return;
  const reasons = failed.map((voter) => `${describe(voter)}: ${failures.get(voter)}`);
  throw new TransientError(
    `no majority of the voters responds at its peer URLs: ${reasons.join("; ")}`,
  );
}
