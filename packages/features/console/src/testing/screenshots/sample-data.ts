/** The data of a fictional online shop. */

import { setTimeout as sleep } from "node:timers/promises";
import type { ConsoleCluster } from "../console-cluster.ts";
import { kubernetesObject } from "../kubernetes-objects.ts";

const checkoutSettings = (changes: object): string =>
  JSON.stringify({
    currency: "EUR",
    timeoutMs: 2000,
    retries: { attempts: 2, backoffMs: 200 },
    providers: [
      { name: "cards", weight: 80, enabled: true },
      { name: "invoice", weight: 20, enabled: true },
    ],
    fraudCheck: false,
    ...changes,
  });

const ROUTES = `# Routes of the public gateway
listen: 0.0.0.0:8443
routes:
  - path: /api/checkout
    service: checkout
    timeout: 5s
  - path: /api/search
    service: search
    cache: { ttl: 30s, vary: [Accept-Language] }
`;

const numbered = (count: number, entry: (index: number) => [string, string]) =>
  Object.fromEntries(Array.from({ length: count }, (_, index) => entry(index)));

export async function loadSampleData(fixture: ConsoleCluster): Promise<void> {
  const labels = { "app.kubernetes.io/name": "checkout", tier: "backend" };
  await fixture.put({
    ...numbered(1200, (i) => [`tenants/t-${1000 + i}/plan`, ["free", "team", "business"][i % 3]!]),
    ...numbered(24, (i) => [
      `/registry/pods/default/checkout-${i}`,
      kubernetesObject("Pod", `checkout-${i}`, labels),
    ]),
    "/registry/secrets/default/checkout-db": kubernetesObject("Secret", "checkout-db", labels, {
      username: "checkout",
      password: "sample-password",
    }),
    "app/checkout/database-url": "postgres://db.internal:5432/checkout",
    "app/checkout/db-password": "sample-password",
    "app/checkout/replicas": "6",
    "app/gateway/routes.yaml": ROUTES,
    "app/gateway/rate-limit": "1200",
    "app/search/synonyms": "sneakers, trainers\nlaptop, notebook\n".repeat(300),
    "app/search/bloom-filter": Array.from({ length: 400 }, (_, i) =>
      String.fromCharCode(0xdc80 + ((i * 37) % 128), (i * 11) % 128),
    ).join(""),
    "shared/regions": '["eu-west","eu-central","us-east"]',
  });
  const history: { [key: string]: string }[] = [
    { "app/checkout/settings": checkoutSettings({}) },
    { "flags/new-cart": '{"enabled":true,"rollout":10}', "flags/dark-mode": '{"enabled":false}' },
    { "app/checkout/settings": checkoutSettings({ timeoutMs: 3000 }) },
    { "flags/new-cart": '{"enabled":true,"rollout":50}' },
    { "app/gateway/rate-limit": "1500" },
    { "app/checkout/settings": checkoutSettings({ timeoutMs: 3000, currency: "USD" }) },
    { "app/checkout/replicas": "8" },
    {
      "app/checkout/settings": checkoutSettings({
        timeoutMs: 5000,
        currency: "USD",
        fraudCheck: true,
      }),
    },
  ];
  for (const entries of history) await fixture.put(entries);
  await fixture.api("DELETE", "keys/flags/dark-mode");
  for (const index of [1, 2, 3]) {
    await fixture.api(
      "PUT",
      `keys/workers/worker-${index}?ttl=${600 * index}`,
      `10.0.4.${index}:9000`,
    );
  }
  await addQueue(fixture, "locks/nightly-report", ["", "", ""]);
  await addQueue(fixture, "elections/scheduler", ["scheduler-a", "scheduler-b"]);
  await addAccounts(fixture);
  const v2 = `${fixture.member.clientUrl}/v2/keys/service/orders`;
  for (const query of [
    "leader?value=pg-1&ttl=900",
    "config?value=%7B%22ttl%22:30%7D",
    "members?dir=true",
  ]) {
    await fetch(`${v2}/${query}`, { method: "PUT" });
  }
}

/** Adds a lock queue. If the waiters have values, the queue is an election instead. */
async function addQueue(fixture: ConsoleCluster, name: string, values: readonly string[]) {
  for (const value of values) {
    const { lease } = await fixture.api<{ lease: string }>("POST", "leases?ttl=1h");
    await fixture.api("PUT", `keys/${name}/${lease.replace(/^0+/, "")}?lease=${lease}`, value);
  }
}

async function addAccounts(fixture: ConsoleCluster): Promise<void> {
  const auth = (method: string, body: object) => fixture.api("POST", `rpc/auth/${method}`, body);
  const accounts = {
    checkout: { "app/checkout": "READWRITE", flags: "READ" },
    deploy: { app: "READWRITE", flags: "READWRITE", tenants: "READ" },
  };
  for (const [name, permissions] of Object.entries(accounts)) {
    await auth("user/add", { name, password: "sample-password" });
    await auth("role/add", { name });
    await auth("user/grant", { user: name, role: name });
    for (const [folder, permType] of Object.entries(permissions)) {
      await auth("role/grant", {
        name,
        perm: { permType, key: btoa(`${folder}/`), range_end: btoa(`${folder}0`) },
      });
    }
  }
}

/** Reads and writes at a varying rate, so that the charts have something to show. */
export async function sendTraffic(fixture: ConsoleCluster, durationMs: number): Promise<void> {
  for (const endMs = Date.now() + durationMs; Date.now() < endMs;) {
    const reads = Math.round(4 + 2 * Math.sin(Date.now() / 3000));
    await Promise.all([
      fixture.api("PUT", "keys/workers/heartbeat", String(Date.now())),
      ...Array.from({ length: reads }, () => fixture.api("GET", "keys/app/checkout/replicas")),
      sleep(50),
    ]);
  }
}
