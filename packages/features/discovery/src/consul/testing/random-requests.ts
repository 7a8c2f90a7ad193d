/**
 * Generates requests for the differential test. Names come from small sets, so that requests
 * collide. Two placeholders depend on the server: `<session N>` is the ID of the Nth session, and
 * `<index KEY>` is the key's current ModifyIndex.
 */

import type { Random } from "@kvorum/base";

export interface Request {
  readonly line: string;
  readonly body?: string;
}

const LOCAL_NODE = "127.0.0.1";
const SERVICES = ["web", "db"];
const IDS = ["w1", "w2", "scope/w3"];
const EXTERNAL_NODES = ["ext1", "ext2"];
const STATES = ["passing", "passing", "warning", "critical"];
const KEYS = ["a", "a/b", "a/c", "a/b/d", "z"];
const PREFIXES = ["", "a", "a/", "a/b", "x"];
const FLAGS = ["0", "0", "7", "3304740253564472344"];

/** A prefix, and the filters whose selectors start with it. */
const serviceFilters = (prefix: string, id = `${prefix}ID`): string[] => [
  `"a" in ${prefix}Tags`,
  `${prefix}Tags not contains b`,
  `${prefix}Tags is empty and ${id} != "consul"`,
  `${prefix}Meta.zone == "z1"`,
  `${prefix}Meta["zone"] != z1`,
  `zone not in ${prefix}Meta`,
  `${prefix}Meta.zone matches "^z[2-9]$"`,
  `${prefix}Port == 80 or not (${id} matches \`w[12]\` and ${prefix}Weights.Passing != 5)`,
  `"1" in ${id}`,
  `${prefix}Port == x`,
  "Unknown == 1",
  `${id} ==`,
];
const CHECK_FILTERS = [
  "Status == passing",
  'ServiceID != "" and Status != critical',
  "w in ServiceName",
  "Type == ttl",
];
const HEALTH_FILTERS = [
  ...serviceFilters("Service."),
  "Checks.Status == warning",
  "Checks.Status != passing",
  "not Checks.Status == critical",
  "Node.Meta.rack == r1",
];

export class RandomRequests {
  readonly #random: Random;
  #sessionCount = 0;

  constructor(random: Random) {
    this.#random = random;
  }

  write(): Request {
    const group = this.#pick([
      this.#agentWrite,
      this.#agentWrite,
      this.#catalogWrite,
      this.#kvWrite,
      this.#kvWrite,
      this.#sessionWrite,
    ]);
    return group.call(this);
  }

  read(): Request {
    const filter = (filters: readonly string[]): string =>
      this.#maybe(`filter=${encodeURIComponent(this.#pick(filters))}`) ?? "";
    const service = this.#pick(SERVICES);
    const node = this.#pick([LOCAL_NODE, ...EXTERNAL_NODES]);
    const selection = this.#pick(["", "", "tag=a", "tag=A&tag=b", "node-meta=rack:r1"]);
    const path = this.#pick([
      `health/service/${service}?${this.#pick(["", "passing"])}&${selection}&${filter(HEALTH_FILTERS)}`,
      `catalog/service/${service}?${selection}&${filter(serviceFilters("Service"))}`,
      `${this.#pick(["catalog/node", "catalog/node-services"])}/${node}?${filter(serviceFilters(""))}`,
      `agent/services?${filter(serviceFilters(""))}`,
      `${this.#pick(["agent/checks", `health/checks/${service}`, `health/node/${node}`])}?${filter(CHECK_FILTERS)}`,
      `health/state/${this.#pick(["any", ...STATES])}?${filter(CHECK_FILTERS)}`,
      `catalog/nodes?${filter(["Meta.rack == r1", "Node != ext1"])}`,
      "catalog/services",
      `agent/${this.#pick(["service", "health/service/id"])}/${this.#pick(IDS)}`,
      `kv/${this.#pick(KEYS)}?${this.#pick(["", "raw"])}`,
      `kv/${this.#pick(PREFIXES)}?${this.#pick(["recurse", "keys", "keys&separator=/"])}`,
      `session/${this.#pick(["list", `node/${node}`, `info/${this.#session()}`])}`,
    ]);
    return { line: `GET ${path}` };
  }

  #agentWrite(): Request {
    const id = this.#pick(IDS);
    const nodeCheck = this.#pick(["disk", "load"]);
    const checkId = this.#pick([`service:${id}`, `service:${id}:1`, `extra:${id}`, nodeCheck]);
    const check = () => ({
      TTL: this.#pick(["10m", "48h"]),
      Notes: this.#pick(["", "n"]),
      Status: this.#maybe(this.#pick(STATES)),
    });
    const checks = this.#pick([
      {},
      { Check: check() },
      { Check: check() },
      { Checks: [check(), check()] },
    ]);
    const register = put(
      `agent/service/register?${this.#pick(["", "replace-existing-checks=true"])}`,
      {
        ID: id,
        // Moving an ID to another service is tested separately.
        Name: id === "w2" ? "db" : "web",
        ...this.#serviceFields(),
        ...checks,
      },
    );
    const enable = this.#pick(["true&reason=r1", "true", "false", "false"]);
    return this.#pick([
      register,
      register,
      register,
      put(`agent/service/deregister/${id}`),
      put(`agent/service/maintenance/${id}?enable=${enable}`),
      put(`agent/maintenance?enable=${this.#pick([enable, "false"])}`),
      put("agent/check/register", { Name: `extra:${id}`, ServiceID: id, ...check() }),
      put("agent/check/register", { Name: nodeCheck, ...check() }),
      put(`agent/check/deregister/${checkId}`),
      put(`agent/check/${this.#pick(["pass", "pass", "warn", "fail"])}/${checkId}?note=n`),
      put(`agent/check/pass/${checkId}`),
      put(`agent/check/update/${checkId}`, { Status: this.#pick(STATES), Output: "o" }),
    ]);
  }

  #catalogWrite(): Request {
    const Node = this.#pick(EXTERNAL_NODES);
    const id = this.#pick(IDS);
    const node = { Node, Address: `10.1.0.${Node.at(-1)}`, NodeMeta: this.#maybe({ rack: "r1" }) };
    const Service = { ID: id, Service: id === "w2" ? "db" : "web", ...this.#serviceFields() };
    const status = {
      Name: "n",
      Status: this.#maybe(this.#pick(STATES)),
      Output: this.#pick(["", "o"]),
    };
    const serviceCheck = { CheckID: `check:${id}`, ServiceID: id, ...status };
    return this.#pick([
      put("catalog/register", { ...node, Service, Check: this.#maybe(serviceCheck) }),
      put("catalog/register", { ...node, Service, SkipNodeUpdate: true }),
      put("catalog/register", {
        ...node,
        Check: this.#pick([serviceCheck, { CheckID: "ping", ...status }]),
      }),
      put("catalog/deregister", {
        Node,
        ...this.#pick([{}, { ServiceID: id }, { CheckID: "ping" }, { CheckID: `check:${id}` }]),
      }),
    ]);
  }

  #serviceFields() {
    return {
      Address: this.#pick(["10.0.0.1", "web.example"]),
      Port: this.#pick([80, 81]),
      Tags: this.#pick([[], ["a"], ["a", "b"]]),
      Meta: this.#maybe({ zone: this.#pick(["z1", "z2"]) }),
      Weights: this.#maybe({ Passing: 5, Warning: 2 }),
      TaggedAddresses: this.#maybe({ grpc: { Address: "grpc://10.0.0.1:9000", Port: 9000 } }),
    };
  }

  #kvWrite(): Request {
    const key = this.#pick(KEYS);
    const mode = this.#pick([
      "",
      `cas=${this.#index(key)}`,
      `acquire=${this.#session()}`,
      `acquire=${this.#session()}`,
      `release=${this.#session()}`,
    ]);
    const write = {
      line: `PUT kv/${key}?flags=${this.#pick(FLAGS)}&${mode}`,
      body: this.#pick(["", "1", "2"]),
    };
    const operations = Array.from({ length: 1 + this.#random.below(4) }, () => this.#operation());
    const txn = { line: "PUT txn", body: `[${operations.join(",")}]` };
    return this.#pick([
      write,
      write,
      write,
      txn,
      txn,
      { line: `DELETE kv/${key}?${this.#pick(["", `cas=${this.#index(key)}`])}` },
      { line: `DELETE kv/${this.#pick(PREFIXES.slice(2))}?recurse` },
    ]);
  }

  #operation(): string {
    const verb = this.#pick(
      "set set set set cas lock unlock get get-tree get-tree check-index check-session check-not-exists delete delete-cas delete-tree".split(
        " ",
      ),
    );
    const key = this.#pick(verb.endsWith("-tree") ? PREFIXES.slice(1) : KEYS);
    const fields = `"Value":"${btoa(this.#pick(["1", "2"]))}","Flags":${this.#pick(FLAGS)},"Index":${this.#index(key)}`;
    const session = /lock|session/.test(verb) ? this.#session() : "";
    return `{"KV":{"Verb":"${verb}","Key":"${key}",${fields},"Session":"${session}"}}`;
  }

  #sessionWrite(): Request {
    if (this.#random.below(2) === 0)
      return put(`session/${this.#pick(["destroy", "renew"])}/${this.#session()}`);
    const checks = [`service:${this.#pick(IDS)}`, "disk"];
    return put("session/create", {
      Name: `s${this.#sessionCount++}`,
      TTL: this.#pick([undefined, "1h", "600s", "1h", "1s"]),
      // A delay either is off or outlasts the sequence, so that timing does not matter.
      LockDelay: this.#pick(["0s", "0s", "0s", "60s"]),
      Behavior: this.#maybe(this.#pick(["release", "delete"])),
      ...this.#pick([
        {},
        {},
        { Checks: [] },
        { Checks: ["serfHealth", this.#pick(checks)] },
        { NodeChecks: [this.#pick(checks)] },
      ]),
    });
  }

  /** Prefers recent sessions, which are more likely to exist. */
  #session(): string {
    return `<session ${Math.max(0, this.#sessionCount - 1 - this.#random.below(3))}>`;
  }

  #index(key: string): string {
    return this.#pick(["0", "999999", `<index ${key}>`, `<index ${key}>`]);
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[this.#random.below(items.length)]!;
  }

  #maybe<Value>(value: Value): Value | undefined {
    return this.#pick([value, undefined]);
  }
}

const put = (path: string, body?: object): Request => ({
  line: `PUT ${path}`,
  ...(body && { body: JSON.stringify(body) }),
});
