/**
 * Sends every route of the baseline to a member of each build as each of several roles, and compares
 * who is denied. A role that gains a route is a finding, like a role that loses one.
 */

import { join } from "node:path";
import type { TestContext } from "node:test";
import { pathToFileURL } from "node:url";
import { Etcd } from "@kvorum/library";
import {
  type BuiltRelease,
  freePorts,
  HANG_LIMIT_MS,
  MemberProcess,
  TemporaryDirectory,
} from "@kvorum/testkit";
import type { routesOf, TestedRoute } from "../access/testing/routes.ts";
import { DISRUPTIVE } from "../access/testing/rules.ts";
import { isDenial, send } from "../access/testing/send.ts";
import type { startSite } from "../access/testing/site.ts";
import { type Comparison, type Finding, runProgram } from "./comparison.ts";

const PASSWORD = "pw";
/** The routes read `private` and write `other`. */
const NAMES = ["private", "other"];
const PREFIXES = NAMES.flatMap((name) => [name, `consul/${name}`]);

/** Each user has the role of the same name. The roles with the most permissions come last. */
const USERS = ["nothing", "discoverer", "reader", "agent", "writer", "everything", "root"];

export async function comparePermissions(comparison: Comparison): Promise<Finding[]> {
  const { baseline, candidate, log } = comparison;
  const routes = await releasedRoutes(baseline);
  const [before, after] = await Promise.all([
    accessOf(baseline, baseline, routes),
    accessOf(candidate, baseline, routes),
  ]);
  const denials = [...before.values()].filter((access) => access === "denied").length;
  log(`${routes.length} routes, ${before.size} requests, ${denials} denied`);
  return [...before]
    .filter(([request, access]) => after.get(request) !== access)
    .map(([request, access]) => ({ text: `${request}: was ${access}, now ${after.get(request)}` }));
}

/** Reads the route tables with the release's own permission test, which knows its internals. */
async function releasedRoutes({ root }: BuiltRelease): Promise<TestedRoute[]> {
  const folder = join(root, "packages/testing/end-to-end/dist/access/testing");
  const load = (file: string) => import(pathToFileURL(join(folder, file)).href);
  const released: { startSite: typeof startSite; routesOf: typeof routesOf } = {
    ...(await load("site.js")),
    ...(await load("routes.js")),
  };
  const cleanups: (() => unknown)[] = [];
  const context = { after: (cleanup: () => unknown) => cleanups.push(cleanup) };
  try {
    return await released.routesOf(await released.startSite(context as unknown as TestContext));
  } finally {
    for (const cleanup of cleanups) await cleanup();
  }
}

/** Returns the access that each user has to each route. */
async function accessOf(
  release: BuiltRelease,
  baseline: BuiltRelease,
  routes: readonly TestedRoute[],
): Promise<Map<string, string>> {
  using backups = TemporaryDirectory.create({ name: "permissions" });
  const [consulPort] = (await freePorts(1)) as [number];
  const consulUrl = `http://127.0.0.1:${consulPort}`;
  await using member = await MemberProcess.start({
    command: release.server,
    flags: [
      ...["--unsafe-no-fsync", "--bcrypt-cost=4", "--auth-token-ttl=3600"],
      ...["--enable-catalog", "--enable-pprof", "--usage-tracking", "--auto-defrag"],
      `--listen-consul-urls=${consulUrl}`,
      `--backup-url=file://${backups.path}/archive`,
      `--audit-log-path=${backups.path}/audit.log`,
    ],
  });
  await addUsers(member.clientUrl, baseline);
  const access = new Map<string, string>();
  for (const user of [null, ...USERS]) {
    const password = user === null ? {} : { authorization: `Basic ${btoa(`${user}:${PASSWORD}`)}` };
    const token = user === null ? {} : { authorization: await signIn(member.clientUrl, user) };
    for (const route of routes) {
      const { api, name } = route;
      if (DISRUPTIVE.includes(name) && user !== null && user !== "nothing") continue;
      if (name.startsWith("PUT /v1/agent/")) await registerService(consulUrl, "other");
      const port = api === "consul" ? consulPort : member.clientPort;
      const headers = api === "grpc" || api === "gateway" ? token : password;
      const outcome = await send({ name: api, port, isSecure: false, ca: "" }, route, {
        name: user ?? "anonymous",
        headers,
        certificate: null,
      });
      const served = outcome.status === 404 ? "not found" : "served";
      const request = `${api} ${route.method} ${route.path} as ${user ?? "anonymous"}`;
      access.set(request, isDenial(route, outcome) ? "denied" : served);
    }
  }
  return access;
}

/** The baseline's `kvorum service grant` defines the catalog's roles, as in an upgraded cluster. */
async function addUsers(url: string, baseline: BuiltRelease): Promise<void> {
  using etcd = new Etcd({ endpoints: url, timeoutMs: HANG_LIMIT_MS });
  await etcd.put("private", "value");
  await etcd.put("consul/private", "value");
  for (const name of USERS) {
    await etcd.auth.addUser(name, PASSWORD);
    await etcd.auth.addRole(name);
    await etcd.auth.grantRole(name, name);
  }
  await etcd.auth.grantPermission("everything", "read and write", { prefix: "" });
  for (const prefix of PREFIXES) {
    await etcd.auth.grantPermission("reader", "read", { prefix });
    await etcd.auth.grantPermission("writer", "read and write", { prefix });
  }
  for (const grant of ["discoverer private --read-only", "agent other --node other"]) {
    const args = ["service", "grant", ...grant.split(" "), `--endpoints=${url}`];
    const { status, stderr } = await runProgram(join(baseline.root, "bin/kvorum"), args, {
      cwd: baseline.root,
      env: { ETCDCTL_DIAL_TIMEOUT: "60s", ETCDCTL_COMMAND_TIMEOUT: "60s" },
    });
    if (status !== 0) throw new Error(`kvorum ${args.join(" ")}: ${stderr}`);
  }
  await etcd.auth.enable();
}

async function signIn(url: string, name: string): Promise<string> {
  const body = JSON.stringify({ name, password: PASSWORD });
  const response = await fetch(`${url}/v3/auth/authenticate`, { method: "POST", body });
  if (!response.ok) throw new Error(`${name} cannot sign in: ${await response.text()}`);
  return `Bearer ${((await response.json()) as { token: string }).token}`;
}

/** An earlier request may have removed the service or its check. */
async function registerService(consulUrl: string, name: string): Promise<void> {
  const response = await fetch(`${consulUrl}/v1/agent/service/register?token=root:${PASSWORD}`, {
    method: "PUT",
    body: JSON.stringify({ Name: name, Port: 1, Check: { CheckID: name, TTL: "1h" } }),
  });
  const text = await response.text();
  if (!response.ok) throw new Error(`cannot register ${name}: ${text}`);
}
