/** A member with every feature and listener, its users, and the callers of the permission test. */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { freePorts } from "@kvorum/base/testing";
import { CONSUL_ROUTES } from "@kvorum/discovery";
import { extensions } from "@kvorum/features";
import { Pki, type TestCertificate } from "@kvorum/net/testing";
import type { RunningServer } from "@kvorum/server";
import type { Extension, ExtensionHost } from "@kvorum/server/extension";
import { enableAuth, startTestMember } from "@kvorum/testkit/features";

/** Stored in every key space. Only root may see it. */
export const SECRET = "classified1";

export interface Listener {
  readonly name: string;
  readonly port: number;
  readonly isSecure: boolean;
  readonly ca: string;
}

export interface Caller {
  readonly name: string;
  /** The credentials that take precedence. */
  readonly method: "none" | "token" | "password" | "certificate";
  /** Null if the credentials are missing or wrong. `alice` has no access to the tested keys. */
  readonly user: "root" | "alice" | null;
  readonly headers: Readonly<Record<string, string>>;
  readonly certificate: TestCertificate | null;
  /** The token predates a password change. */
  readonly isStale: boolean;
  /** The certificate belongs to a proxy. */
  readonly isForwarded: boolean;
}

export interface Site {
  readonly server: RunningServer;
  readonly url: string;
  readonly clients: readonly Listener[];
  readonly consul: readonly Listener[];
  /** The listeners that must not serve any API. */
  readonly others: readonly Listener[];
  readonly callers: readonly Caller[];
  /** The extensions that are not running, and whose routes are therefore not tested. */
  readonly disabled: readonly string[];
  readonly consulRoutes: readonly { readonly method: string; readonly path: string }[];
  /** Registers the Consul service `other` and its check `other`, which a request may have removed. */
  registerService(): Promise<unknown>;
}

const pki = new Pki("of the permission test");
const ca = pki.root();

/** @param options - `hasProbePort` starts a member without the gateway, features and auth. */
export async function startSite(t: TestContext, { hasProbePort = false } = {}): Promise<Site> {
  const directory = mkdtempSync(join(tmpdir(), "kvorum-permissions-"));
  const write = (name: string, content: string): string => {
    writeFileSync(join(directory, name), content);
    return join(directory, name);
  };
  const ports = await freePorts(6);
  const [secure, consul, secureConsul, peer, metrics, probe] = [
    ...["https client", "consul", "https consul", "peer", "metrics", "probe"].entries(),
  ].map(([index, name]) => {
    return { name, port: ports[index]!, isSecure: name.startsWith("https"), ca: ca.pem };
  }) as [Listener, Listener, Listener, Listener, Listener, Listener];
  const urlOf = ({ isSecure, port }: Listener) => `http${isSecure ? "s" : ""}://127.0.0.1:${port}`;
  const leaf = pki.leaf(ca);
  const features = [
    `--listen-consul-urls=${urlOf(consul)},${urlOf(secureConsul)}`,
    `--audit-log-path=${join(directory, "audit.log")}`,
    `--backup-url=file://${join(directory, "backups")}`,

    "--enable-catalog",
    "--enable-pprof",
    "--usage-tracking",
    "--auto-defrag",
    "--example-watch-prefix=app/",
  ];
  const disabled: string[] = [];
  const watched = extensions.map(
    (extension): Extension => ({
      ...extension,
      isEnabled(settings) {
        const isEnabled = extension.isEnabled(settings);
        if (!isEnabled && !disabled.includes(extension.name)) disabled.push(extension.name);
        return isEnabled;
      },
    }),
  );
  let host: ExtensionHost | undefined;
  const observer: Extension = {
    name: "observer",
    flags: {},
    isEnabled: () => true,
    load: async () => ({
      start(given) {
        host = given;
      },
    }),
  };
  const { server, url, etcd } = await startTestMember(t, {
    extensions: [...watched, observer],
    flags: [
      `--listen-client-urls=http://127.0.0.1:0,${urlOf(secure)}`,
      `--listen-peer-urls=${urlOf(peer)}`,
      `--initial-advertise-peer-urls=${urlOf(peer)}`,
      `--initial-cluster=default=${urlOf(peer)}`,
      `--listen-metrics-urls=${urlOf(metrics)}`,
      `--cert-file=${write("cert.pem", leaf.pem)}`,
      `--key-file=${write("key.pem", leaf.key)}`,
      `--trusted-ca-file=${write("ca.pem", ca.pem)}`,
      "--client-cert-auth",
      `--auth-token=jwt,sign-method=HS256,priv-key=${write("jwt.key", "a secret")},ttl=1h`,
      ...(hasProbePort
        ? [`--listen-client-http-urls=${urlOf(probe)}`, "--enable-grpc-gateway=false"]
        : features),
    ],
  });
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  let callers = [caller("anonymous", "none", null)];
  if (!hasProbePort) {
    await etcd.put("private", SECRET);
    await etcd.put("private/leader", SECRET);
    await etcd.put("consul/private", SECRET);
    await fetch(`${url}/v2/keys/private?value=${SECRET}`, { method: "PUT" });
    const body = JSON.stringify({ Name: "private", Port: 1, Meta: { note: SECRET } });
    await fetch(`${urlOf(consul)}/v1/agent/service/register`, { method: "PUT", body });
    await enableAuth(etcd);
    callers = [...callers, ...(await callersOf(url))];
  }
  const plain = { name: "client", port: server.clientPorts[0]!, isSecure: false, ca: "" };
  return {
    server,
    url,
    clients: [plain, secure],
    consul: [consul, secureConsul],
    others: [peer, metrics, probe],
    callers,
    disabled,
    consulRoutes: host!.provided(CONSUL_ROUTES),
    registerService: () =>
      fetch(`${urlOf(consul)}/v1/agent/service/register?token=root:new`, {
        method: "PUT",
        body: JSON.stringify({ Name: "other", Port: 1, Check: { CheckID: "other", TTL: "1h" } }),
      }),
  };
}

function caller(
  name: string,
  method: Caller["method"],
  user: Caller["user"],
  rest: Partial<Caller> = {},
): Caller {
  const defaults = { headers: {}, certificate: null, isStale: false, isForwarded: false };
  return { name, method, user, ...defaults, ...rest };
}

async function callersOf(url: string): Promise<Caller[]> {
  const post = (path: string, body: object, headers = {}) =>
    fetch(`${url}/v3/auth/${path}`, { method: "POST", body: JSON.stringify(body), headers });
  const signIn = async (name: string, password: string) => {
    const response = await post("authenticate", { name, password });
    return { authorization: `Bearer ${((await response.json()) as { token: string }).token}` };
  };
  const basic = (pair: string) => ({ authorization: `Basic ${btoa(pair)}` });
  const stale = await signIn("root", "pw");
  await post("user/changepw", { name: "root", password: "new" }, stale);
  const forged = { authorization: "Bearer a.b.c" };
  const certificate = pki.leaf(ca, { commonName: "root" });
  return [
    caller("a forged token", "token", null, { headers: forged }),
    caller("a stale token", "token", "root", { headers: stale, isStale: true }),
    caller("a user's token", "token", "alice", { headers: await signIn("alice", "secret") }),
    caller("root's token", "token", "root", { headers: await signIn("root", "new") }),
    caller("an old password", "password", null, { headers: basic("root:pw") }),
    caller("a user's password", "password", "alice", { headers: basic("alice:secret") }),
    caller("root's password", "password", "root", { headers: basic("root:new") }),
    caller("a user's certificate", "certificate", "alice", {
      certificate: pki.leaf(ca, { commonName: "alice" }),
    }),
    caller("root's certificate", "certificate", "root", { certificate }),
    caller("a forged token with root's certificate", "token", null, {
      certificate,
      headers: forged,
    }),
    caller("a proxy with root's certificate", "certificate", "root", {
      certificate,
      headers: { "x-forwarded-for": "127.0.0.2" },
      isForwarded: true,
    }),
  ];
}
