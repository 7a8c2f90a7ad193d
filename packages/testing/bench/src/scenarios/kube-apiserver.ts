/**
 * Runs a real kube-apiserver on a new three-member cluster while four writers create ConfigMaps.
 * Measures the creation rate in the first seconds and afterwards.
 */

import { spawn } from "node:child_process";
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { Agent, request } from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { freePorts, TemporaryDirectory } from "@kvorum/testkit";
import { LoadError } from "../load-run.ts";
import type { Figure, Scenario, ScenarioSite } from "./scenario.ts";

const PROGRAM = "kube-apiserver";
const HOST = "127.0.0.1";
const WRITERS = 4;
const VALUE = "v".repeat(1000);
/** Length of the second phase, as a multiple of `durationMs`. */
const THEN_TIMES = 4;
const START_LIMIT_MS = 120_000;
const KEPT_LOG_CHARACTERS = 4000;

/**
 * Sends an API request and resolves on success.
 * @throws LoadError, or the connection error
 */
type CallApi = (method: "GET" | "POST", path: string, body?: object) => Promise<void>;

export const kubeApiserverScenario: Scenario = {
  name: PROGRAM,
  needs: PROGRAM,
  async run(site) {
    const { durationMs } = site.options;
    const cluster = await site.startCluster();
    const urls = cluster.members.map(({ place }) => `http://${HOST}:${place.clientPort}`);
    const callApi = await startApiserver(site, urls);
    let created = 0;
    const createFor = async (when: string, ms: number): Promise<Figure> => {
      const [startMs, before] = [performance.now(), created];
      const write = async (): Promise<void> => {
        while (performance.now() - startMs < ms) {
          const object = { metadata: { name: `object-${created++}` }, data: { value: VALUE } };
          await callApi("POST", "/api/v1/namespaces/default/configmaps", object);
        }
      };
      await Promise.all(Array.from({ length: WRITERS }, write));
      const value = (1000 * (created - before)) / (performance.now() - startMs);
      return { name: `${when}, objects created`, value, unit: "/s", better: "more" };
    };
    return [
      await createFor("first seconds", durationMs),
      await createFor("then", THEN_TIMES * durationMs),
    ];
  },
};

/** Starts kube-apiserver and resolves once objects can be created. */
async function startApiserver(site: ScenarioSite, etcdUrls: readonly string[]): Promise<CallApi> {
  const directory = TemporaryDirectory.create({ name: "apiserver" });
  const [port] = await freePorts(1);
  const token = randomUUID();
  const flags = [...writeCredentials(directory.path, token), ...listenFlags(port!)];
  const child = spawn(PROGRAM, [`--etcd-servers=${etcdUrls.join()}`, ...flags], {
    stdio: ["ignore", "ignore", "pipe"],
  });
  const closed = once(child, "close");
  let log = "";
  child.stderr.setEncoding("utf8").on("data", (more: string) => {
    log = (log + more).slice(-KEPT_LOG_CHARACTERS);
  });
  const agent = new Agent({ keepAlive: true });
  site.onDispose(async () => {
    agent.destroy();
    child.kill("SIGKILL");
    await closed;
    directory.remove();
  });
  for (const untilMs = performance.now() + START_LIMIT_MS; ; await sleep(100)) {
    try {
      // kube-apiserver generates this certificate.
      agent.options.ca = readFileSync(join(directory.path, "apiserver.crt"));
      const callApi = apiCaller({ agent, port: port!, token });
      await callApi("GET", "/readyz");
      await callApi("GET", "/api/v1/namespaces/default");
      return callApi;
    } catch (error) {
      if (child.exitCode === null && performance.now() < untilMs) continue;
      throw new LoadError(`${PROGRAM} does not start: ${String(error)}\n${log}`);
    }
  }
}

/** Writes the credential files and returns the flags that refer to them. */
function writeCredentials(directory: string, token: string): string[] {
  const [tokens, key] = [join(directory, "tokens.csv"), join(directory, "accounts.key")];
  writeFileSync(tokens, `${token},bench,1,system:masters\n`);
  const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  writeFileSync(key, privateKey.export({ type: "pkcs8", format: "pem" }));
  return [
    `--cert-dir=${directory}`,
    `--token-auth-file=${tokens}`,
    `--service-account-key-file=${key}`,
    `--service-account-signing-key-file=${key}`,
    "--service-account-issuer=https://localhost",
  ];
}

function listenFlags(port: number): string[] {
  return [
    `--bind-address=${HOST}`,
    `--secure-port=${port}`,
    `--advertise-address=${HOST}`,
    // The other reconcilers reject a loopback address.
    "--endpoint-reconciler-type=none",
    "--service-cluster-ip-range=127.9.0.0/24",
  ];
}

function apiCaller({ agent, port, token }: { agent: Agent; port: number; token: string }): CallApi {
  const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
  return async (method, path, body) => {
    const outgoing = request({ host: HOST, port, method, path, agent, headers });
    outgoing.end(body === undefined ? undefined : JSON.stringify(body));
    const [response] = (await once(outgoing, "response")) as [IncomingMessage];
    const said = await text(response);
    if (response.statusCode! >= 300) throw new LoadError(`${path}: ${response.statusCode} ${said}`);
  };
}
