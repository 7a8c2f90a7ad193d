/** The most that each client may suffer during a fault. Recovery is checked for all, in application.ts. */

import { LEASES_COUNT, METRICS, type Metric, type Outcomes } from "./application.ts";

type Limits = Partial<Record<Metric, number>>;

interface Rule {
  readonly cells: RegExp;
  readonly clients: RegExp;
  readonly limits: Limits;
  readonly reason: string;
}

const ALL = /./;
const HAS_HEALTHY_ENDPOINT = /endpoints|HAProxy|library|healthy member/;
/** The counts of a client that is not served until a fault of 14 s is healed. */
const UNTIL_HEALED: Limits = {
  "outage seconds": 15,
  "expired leases": LEASES_COUNT,
  "silent watch seconds": 10,
};

/** For each count, the last matching rule applies. A count without a rule is only reported. */
const RULES: readonly Rule[] = [
  {
    cells: ALL,
    clients: HAS_HEALTHY_ENDPOINT,
    limits: { "outage seconds": 5, "expired leases": 0, "silent watch seconds": 5 },
    reason: "a client moves to a healthy endpoint once the fault has been detected",
  },
  {
    cells: ALL,
    clients: /library/,
    limits: { "blocked locks": 0 },
    reason: "the library retries its withdrawals",
  },
  {
    cells: /cut off|follower: slow link/,
    clients: /gateway/,
    limits: { "blocked locks": 0 },
    reason: "the member withdraws a canceled wait when it can",
  },
  {
    cells: /follower: slow link/,
    clients: ALL,
    limits: { "expired leases": 0 },
    reason: "a member that is behind still forwards renewals",
  },
  {
    cells: /stalled disk/,
    clients: ALL,
    limits: {
      "failed calls": 0,
      "expired leases": 0,
      "silent watch seconds": 0,
      "blocked locks": 0,
    },
    reason: "a member hides its stalled disk",
  },
  {
    cells: /killed|frozen|cut off|one-way link/,
    clients: /healthy member/,
    limits: { "failed calls": 0, "blocked locks": 0 },
    reason: "a member submits the writes again that were lost with the leader",
  },

  // Ceilings for the cells in which the first rule cannot hold.
  {
    cells: /frozen|cut off|one-way link|snapshot/,
    clients: /HAProxy/,
    limits: UNTIL_HEALED,
    reason: "a TCP proxy keeps established connections on the impaired member",
  },
  {
    cells: /frozen/,
    clients: /^Go.*endpoints/,
    limits: { ...UNTIL_HEALED, "failed calls": 18 },
    reason: "Go's client keeps sending a share of its calls to a member that cannot redirect them",
  },
  {
    cells: /packet loss/,
    clients: /endpoints|library|healthy member/,
    limits: { "outage seconds": 29, "failed calls": 10 },
    reason: "the member keeps reconnecting, and each time it can accept a write that times out",
  },
  {
    cells: /packet loss/,
    clients: /HAProxy/,
    limits: { "outage seconds": 29, "expired leases": LEASES_COUNT, "silent watch seconds": 24 },
    reason: "a TCP proxy keeps established connections on the impaired member, here for 28 s",
  },
  {
    cells: /snapshot/,
    clients: /endpoints|library/,
    limits: { "outage seconds": 8 },
    reason: "the member reconnects after 4.5 s, and accepts calls until the snapshot starts",
  },
];

/** Describes each count that exceeds its limit. */
export function missesOf(cell: string, outcomes: Outcomes): string[] {
  return [...outcomes].flatMap(([client, { counts }]) => {
    const rules = RULES.filter(({ cells, clients }) => cells.test(cell) && clients.test(client));
    return METRICS.flatMap((metric) => {
      const rule = rules.findLast(({ limits }) => metric in limits);
      if (rule === undefined || counts[metric] <= rule.limits[metric]!) return [];
      return `${client}: ${counts[metric]} ${metric}, limit ${rule.limits[metric]} (${rule.reason})`;
    });
  });
}
