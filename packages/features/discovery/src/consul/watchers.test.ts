/**
 * Compares watchers with a model. Each watcher sends every query to a random member, while the
 * members lag, restart and install snapshots, and while keys and permissions change.
 */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { SeededRandom } from "@kvorum/base";
import { searchSeeds, seedSetting } from "@kvorum/base/testing";
import { CATALOG_ROOT, CatalogView, DEFAULT_LAYOUT } from "@kvorum/catalog";
import type { ViewFollower } from "@kvorum/library/catalog";
import { pause } from "@kvorum/transport";
import { VisibleCatalog } from "../member/api/visible-catalog.ts";
import type { ConsulRequest } from "./http/route.ts";
import { UNCERTAIN_WAIT_MS } from "./limits.ts";
import { lookUpService } from "./model/name-lookup.ts";
import { Presenter } from "./model/presenter.ts";
import { catalogRoutes } from "./routes/catalog.ts";
import type { CatalogQuery, CatalogReader } from "./routes/catalog-reader.ts";
import {
  accessIn,
  get,
  SimulatedLog,
  SimulatedMember,
  type State,
} from "./testing/simulated-members.ts";

const SCOPED = [
  "health/service/web?passing",
  "health/service/DB?",
  "health/checks/db?",
  "catalog/service/web?tag=v1",
  "health/node/n1?",
  "catalog/node/N2?",
  "catalog/node-services/10.0.0.1?",
];
const UNSCOPED = ["health/state/critical?", "catalog/nodes?"];
const IMPORTED = ["health/service/web?dc=far", "catalog/node/10.0.0.1?dc=far"];
const URLS = [...SCOPED, ...UNSCOPED, ...IMPORTED, "catalog/services?"];
const PERMISSIONS = [null, [""], ["services/"], ["services/web/", `${CATALOG_ROOT}services/`]];

/** The model reads all keys of a state into a new view. It has no cache, watches or indexes. */
async function expectedBody({ keys, readable }: State, url: string): Promise<unknown> {
  const view = new CatalogView(DEFAULT_LAYOUT);
  view.apply(
    Array.from(keys, ([key, entry]) => ({ key, entry })),
    1,
  );
  const follower = { view, revision: 1 } as unknown as ViewFollower;
  const read = async (request: ConsulRequest, query: CatalogQuery) => {
    const catalog = await VisibleCatalog.open(follower, request.calls, { stale: true });
    const { name, services } = view.datacenter(request.query.get("dc") ?? "dc1")!;
    const job = query.render({
      presenter: new Presenter(catalog, name),
      instances: query.service === undefined ? services.sorted() : lookUpService(request, services),
      nodeNames: () => view.nodes().map((node) => node.name),
    });
    for (let step = job.next(); ; step = job.next()) if (step.done) return step.value;
  };
  const host = {
    timers: { after: () => ({ cancel() {} }) },
    replica: { isAuthEnabled: readable !== null, accessOf: async () => accessIn({ readable }) },
  };
  const routes = catalogRoutes({ read } as unknown as CatalogReader);
  return (await get(routes, host, url, new AbortController().signal)).body;
}

function definition(node: string, tag: string, state: string, port = 80): string {
  const checks = [{ id: "up", type: "static", initialState: state }];
  return JSON.stringify({ address: `10.0.0.1:${port}`, node, tags: [tag], checks });
}

/** There are few keys and values, so that results often change and then change back. */
function randomWrite(random: SeededRandom): Record<string, string | null> {
  const path = random.pick(["web/a", "web/a", "web/b", "db/a"]);
  const node = `${CATALOG_ROOT}nodes/${random.pick(["n1", "n2", "10.0.0.1"])}`;
  const instance = definition(
    random.pick(["n1", "n2", ""]),
    random.pick(["v1", "v2"]),
    random.pick(["passing", "critical"]),
  );
  return random.pick<Record<string, string>>([
    {
      [`services/${path}`]: "10.0.0.1:80",
      [`${CATALOG_ROOT}services/${path}/definition`]: instance,
    },
    {
      [`services/${path}`]: "10.0.0.1:80",
      [`${CATALOG_ROOT}services/${path}/definition`]: instance,
    },
    { [`services/${path}`]: "10.0.0.1:80" },
    { [node]: '{"address":"10.0.0.9"}' },
    { [`${node}/drain`]: '{"reason":"repair"}' },
    { [`${CATALOG_ROOT}remote/far/${path}`]: "10.0.0.1:80" },
    { unrelated: "" },
  ]);
}

interface Watcher {
  readonly url: string;
  index: number;
  body: unknown;
  /** The number of responses that had a higher index than their request. */
  wakeCount: number;
}

class Scenario {
  readonly log = new SimulatedLog();
  readonly random: SeededRandom;
  readonly members: SimulatedMember[];
  readonly watchers: Watcher[] = URLS.map((url) => ({ url, index: 0, body: null, wakeCount: 0 }));
  /** Chooses the member and the consistency mode of a watcher's next query. */
  route = (_watcher: Watcher): [SimulatedMember, string] => [
    this.random.pick(this.members),
    this.random.pick(["", "&stale"]),
  ];
  readonly #responses = new Map<string, Omit<Watcher, "wakeCount">>();
  readonly #stop = new AbortController();
  readonly #running: Promise<unknown>;

  constructor(seed: number) {
    this.random = new SeededRandom(seed);
    this.log.write({
      [`${CATALOG_ROOT}imports/far`]: "{}",
      [`${CATALOG_ROOT}imports/far/live`]: "",
    });
    this.members = [0, 1, 2].map(() => new SimulatedMember(this.log, this.random, 1));
    this.#running = Promise.all(this.watchers.map((watcher) => this.#watch(watcher)));
  }

  /** Like consul-template, a watcher ignores a response that has the index that it sent. */
  async #watch(watcher: Watcher): Promise<void> {
    const { random, log } = this;
    const { signal } = this.#stop;
    while (!signal.aborted) {
      const [member, mode] = this.route(watcher);
      const reply = await member.get(`${watcher.url}&index=${watcher.index}${mode}`);
      if (reply !== null) {
        const { body, index = 0 } = reply;
        if (index > watcher.index) watcher.wakeCount++;
        if (index !== watcher.index) Object.assign(watcher, { index, body });
        this.#responses.set(`${watcher.url} ${index} ${body}`, { url: watcher.url, index, body });
      }
      await pause(random.below(random.pick([10, 100, 600])), signal, log.time);
    }
  }

  async disturb(): Promise<void> {
    const { log, members, random } = this;
    const at = random.below(members.length);
    const member = members[at]!;
    const action = random.below(30);
    if (action < 2) log.permit(random.pick(PERMISSIONS));
    else if (action < 5) member.installSnapshot();
    else if (action < 9) member.isLagging = true;
    else if (action === 9) {
      member.stop();
      members[at] = new SimulatedMember(
        log,
        random,
        Math.max(1, member.position - random.below(3)),
      );
    } else {
      const values = Object.entries(randomWrite(random));
      if (random.chance(2, 3)) log.write(Object.fromEntries(values));
      await log.time.advanceSettled(random.pick([0, 5, 60]));
      if (random.chance(2, 3)) log.write(Object.fromEntries(values.map(([key]) => [key, null])));
    }
    await log.time.advanceSettled(random.pick([0, 0, 5, 60]));
  }

  /** Lets the members catch up, for much less than the `wait` of a query. */
  async settle(): Promise<void> {
    for (const member of this.members) {
      member.isLagging = false;
      member.replicate();
    }
    await this.log.time.advanceSettled(10 * UNCERTAIN_WAIT_MS);
  }

  /** Checks that each response had the result of its index, under the permissions of that time or later ones. */
  async checkIndexes(): Promise<void> {
    const { states } = this.log;
    for (const { body, index, url } of this.#responses.values()) {
      const position = states.findIndex(({ revision }) => revision === index);
      assert.ok(position >= 0, `${url}: ${index} is not a revision`);
      let isFound = false;
      for (const readable of new Set(states.slice(position).map((state) => state.readable)))
        isFound ||= body === (await expectedBody({ ...states[position]!, readable }, url));
      assert.ok(isFound, `${url}: revision ${index} did not have the result ${body}`);
    }
    this.#responses.clear();
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    for (const member of this.members) member.stop();
    await this.log.time.advanceSettled(10_000);
    await this.#running;
  }
}

for (const seed of searchSeeds("1-3")) {
  test(`a watcher that changes members misses no change (${seedSetting(seed)})`, async () => {
    const scenario = new Scenario(seed);
    for (let round = 0; round < 100; round++) {
      for (let count = scenario.random.below(8); count >= 0; count--) await scenario.disturb();
      await scenario.settle();
      for (const { body, url } of scenario.watchers)
        assert.equal(body, await expectedBody(scenario.log.last, url), `${url} in round ${round}`);
      await scenario.checkIndexes();
    }
    await scenario.stop();
  });

  test(`a watcher that changes members does not spin (${seedSetting(seed)})`, async () => {
    const scenario = new Scenario(seed);
    const { log, members, watchers } = scenario;
    let port = 0;
    const write = (): void =>
      log.write({
        [`${CATALOG_ROOT}services/busy/a/definition`]: definition("n3", "v1", "passing", ++port),
      });
    for (let count = 0; count < 20; count++) await scenario.disturb();
    write();
    await scenario.settle();
    // A restart of every member makes each watcher move.
    for (const [at, member] of members.entries()) {
      member.stop();
      members[at] = new SimulatedMember(log, scenario.random, member.position);
    }
    // The worst case: each query follows a write, and goes to another member than the one before.
    scenario.route = ({ wakeCount }) => {
      write();
      return [members[wakeCount % members.length]!, ""];
    };
    for (const watcher of watchers) watcher.wakeCount = 0;
    const durationMs = 5000;
    for (let elapsedMs = 0; elapsedMs < durationMs; elapsedMs += 50) {
      write();
      await log.time.advanceSettled(50);
    }
    for (const { url, wakeCount } of watchers) {
      // The index of this route follows every instance.
      if (url === "catalog/services?") continue;
      // A member's first result has a new index.
      const limit = members.length + (UNSCOPED.includes(url) ? durationMs / UNCERTAIN_WAIT_MS : 0);
      assert.ok(wakeCount <= limit, `${url} was woken ${wakeCount} times`);
    }
    await scenario.stop();
  });
}

/** A member that has served `url`, for the cases that a random search seldom reaches. */
async function startMember(t: TestContext, url: string) {
  const log = new SimulatedLog();
  log.write({ "services/web/a": "10.0.0.1:80" });
  const member = new SimulatedMember(log, new SeededRandom(1), 1);
  t.after(() => member.stop());
  /** Returns null if the query is still waiting after half a second. */
  const read = async (parameters: string) => {
    const reply = member.get(url + parameters);
    await log.time.advanceSettled(500);
    return await Promise.race([reply, null]);
  };
  return { log, member, read, first: (await read(""))! };
}

test("a member wakes a watcher whose index is a revision that a snapshot has skipped", async (t) => {
  const { log, member, read } = await startMember(t, "health/service/web?");
  member.isLagging = true;
  log.write({ "services/web/b": "10.0.0.2:80" });
  log.write({ "services/web/b": null });
  member.installSnapshot();
  assert.equal((await read("index=3"))?.index, 4);
});

test("a service follows the node that is named after the host of an instance without a node", async (t) => {
  const { first, log, read } = await startMember(t, "health/service/web?");
  log.write({ [`${CATALOG_ROOT}nodes/10.0.0.1/drain`]: '{"reason":"repair"}' });
  assert.match(String((await read(`index=${first.index}`))?.body), /repair/);
});

test("a stale query does not see a partial reload", async (t) => {
  const { first, log, member } = await startMember(t, "health/service/web?");
  member.isLagging = true;
  log.write({
    [`${CATALOG_ROOT}services/web/b/definition`]: definition("", "v1", "passing"),
    "services/web/a": null,
  });
  member.installSnapshot();
  const replies = [];
  for (let count = 0; count < 200; count++) {
    replies.push(member.get("health/service/web?stale"));
    await log.time.advanceSettled(1);
  }
  await log.time.advanceSettled(500);
  const bodies = new Set((await Promise.all(replies)).map((reply) => reply!.body));
  assert.deepEqual([...bodies], [first.body, await expectedBody(log.last, "health/service/web?")]);
});
