/** Compares with a real Consul how registrations with omitted, null and empty fields are read back. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { skipWithout, startConsul } from "@kvorum/testkit";
import { sendTo, startWithChecker } from "./testing/consul-member.ts";
import { comparable, differences } from "./testing/differences.ts";

const SERVICE = {
  ID: "s",
  Address: "127.0.0.1",
  Port: 80,
  Tags: ["a"],
  Meta: { a: "b" },
  TaggedAddresses: { lan: { Address: "10.0.0.3", Port: 1 } },
  Weights: { Passing: 2, Warning: 1 },
  EnableTagOverride: true,
};
const CHECK = { CheckID: "c", Name: "C", Notes: "n", Status: "passing" };
const REGISTRATIONS = [
  {
    route: "catalog/register",
    body: {
      Node: "n",
      ID: "40e4a748-2192-161a-0510-9bf59fe950b5",
      Address: "127.0.0.1",
      Datacenter: "dc1",
      TaggedAddresses: { wan: "10.0.0.4" },
      NodeMeta: { a: "b" },
      Service: { ...SERVICE, Service: "db" },
      Check: { ...CHECK, Node: "n", Output: "o", ServiceID: "s" },
      Checks: [],
    },
    read: "catalog/node/n",
    removals: ["catalog/deregister"],
  },
  {
    route: "agent/service/register",
    body: {
      ...SERVICE,
      Name: "db",
      Check: { ...CHECK, TTL: "1h", Header: { a: ["b"] } },
      Checks: [],
    },
    read: "agent/services",
    removals: ["agent/service/deregister/s", "agent/service/deregister/db"],
  },
];

/** Consul rejects these variants, and Kvorum uses defaults. */
const ONLY_KVORUM_ACCEPTS = /^(?:Check=\{\}|Weights=\{\}|Weights\.Passing=)/;

/** Replaces the general rule for empty values with the few that may differ. */
const RULES = Object.values<(typeof differences)[string]>({
  ...differences,
  "Empty values": {
    object(object) {
      for (const name of ["Meta", "NodeMeta"]) if (object[name] === null) object[name] = {};
      for (const name of ["Address", "ServiceAddress"])
        if (object[name] === "") object[name] = SERVICE.Address;
      // Consul 1.7 lacks these fields.
      for (const name of ["ExposedPort", "Mode"]) delete object[name];
      // A service's addresses are empty if Consul has generated all of them.
      const name = "Weights" in object ? "TaggedAddresses" : "ServiceTaggedAddresses";
      if (isDeepStrictEqual(object[name], {})) delete object[name];
    },
  },
});

/** Yields copies of `body` in which one field, at any depth, is omitted, null or empty. */
function* variantsOf(body: object): Generator<[label: string, body: object]> {
  for (const [name, value] of Object.entries(body)) {
    const withField = (field: unknown) => Object.assign(structuredClone(body), { [name]: field });
    for (const empty of [undefined, null, value.constructor()])
      yield [`${name}=${JSON.stringify(empty)}`, withField(empty)];
    if (typeof value !== "object") continue;
    for (const [label, inner] of variantsOf(value)) yield [`${name}.${label}`, withField(inner)];
  }
}

test("omitted, null and empty fields are accepted and returned as in Consul", {
  skip: skipWithout("consul"),
}, async (t) => {
  const [kvorum, consul] = await Promise.all([startWithChecker(t), startConsul()]);
  t.after(() => consul.process.stop());
  const both = (line: string, body?: object) =>
    Promise.all([kvorum.send(line, { body }), sendTo(consul.url, line, { body })]);
  for (const { route, body, read, removals } of REGISTRATIONS) {
    for (const [label, variant] of variantsOf(body)) {
      const [ours, theirs] = await both(`PUT ${route}?datacenter=dc1`, variant);
      const isAccepted = theirs.status === 200;
      assert.equal(
        ours.status === 200,
        isAccepted || ONLY_KVORUM_ACCEPTS.test(label),
        `${route} ${label}: ${ours.text}`,
      );
      for (const path of isAccepted ? ["health/service/db", "catalog/service/db", read] : []) {
        // Consul's agent copies its state to the catalog in the background.
        await consul.process.eventually(async () => {
          const [actual, expected] = await both(`GET ${path}`);
          // Consul returns an empty object only if it was registered as one.
          const text = expected.text.replace(/("TaggedAddresses": ?)\{\}/g, "$1null");
          const pair = comparable(`GET ${path}`, actual, { ...expected, text }, RULES);
          assert.deepEqual([route, label, pair[0]], [route, label, pair[1]]);
        });
      }
      for (const path of removals) await both(`PUT ${path}`, { Node: "n" });
    }
  }
});
