/** A real kube-apiserver on loopback, and a client for its API. */

import { generateKeyPairSync, randomUUID } from "node:crypto";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { Agent, request } from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { freePorts, PeerProcess, TemporaryDirectory } from "@kvorum/testkit";
import { LoadError } from "../../load-run.ts";
import type { ScenarioSite } from "../scenario.ts";

export const API_SERVER = "kube-apiserver";
const HOST = "127.0.0.1";

export type Method = "GET" | "POST" | "PUT" | "PATCH" | "DELETE";

export class ApiError extends LoadError {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

export class ApiServer {
  readonly #directory = TemporaryDirectory.create({ name: "apiserver" });
  readonly #agent = new Agent({ keepAlive: true });
  readonly #token = randomUUID();
  readonly #port: number;
  readonly #flags: readonly string[];
  #process: PeerProcess | null = null;
  /** The key that signs the tokens of service accounts. */
  readonly accountKeyFile = join(this.#directory.path, "accounts.key");
  /** The server generates this certificate. */
  readonly caFile = join(this.#directory.path, "apiserver.crt");
  readonly kubeconfigFile = join(this.#directory.path, "kubeconfig");

  /** Resolves once objects can be created. @param flags - must include `--etcd-servers`. */
  static async start(site: ScenarioSite, flags: readonly string[]): Promise<ApiServer> {
    const server = new ApiServer((await freePorts(1))[0]!, flags);
    site.onDispose(() => server.#dispose());
    await server.restart();
    return server;
  }

  private constructor(port: number, flags: readonly string[]) {
    this.#port = port;
    const tokens = join(this.#directory.path, "tokens.csv");
    writeFileSync(tokens, `${this.#token},bench,1,system:masters\n`);
    const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
    writeFileSync(this.accountKeyFile, privateKey.export({ type: "pkcs8", format: "pem" }));
    const cluster = { server: `https://${HOST}:${port}`, "certificate-authority": this.caFile };
    const kubeconfig = {
      "current-context": "bench",
      clusters: [{ name: "bench", cluster }],
      users: [{ name: "bench", user: { token: this.#token } }],
      contexts: [{ name: "bench", context: { cluster: "bench", user: "bench" } }],
    };
    writeFileSync(this.kubeconfigFile, JSON.stringify(kubeconfig));
    this.#flags = [
      ...flags,
      `--cert-dir=${this.#directory.path}`,
      `--token-auth-file=${tokens}`,
      `--service-account-key-file=${this.accountKeyFile}`,
      `--service-account-signing-key-file=${this.accountKeyFile}`,
      "--service-account-issuer=https://localhost",
      ...[`--bind-address=${HOST}`, `--secure-port=${port}`, `--advertise-address=${HOST}`],
      // The other reconcilers reject a loopback address.
      "--endpoint-reconciler-type=none",
      "--service-cluster-ip-range=127.9.0.0/24",
    ];
  }

  async restart(): Promise<void> {
    await this.#process?.stop();
    this.#process = new PeerProcess(API_SERVER, this.#flags);
    await this.#process.eventually(async () => {
      this.#agent.options.ca = readFileSync(this.caFile);
      await text(await this.open("GET", "/readyz"));
      await this.call("GET", "/api/v1/namespaces/default");
    });
  }

  /** Returns the parsed response. @throws ApiError, or the connection's error */
  async call<Response>(method: Method, path: string, body?: object): Promise<Response> {
    return JSON.parse(await text(await this.open(method, path, body)));
  }

  /** Resolves when the headers of a successful response arrive. */
  async open(method: Method, path: string, body?: object): Promise<IncomingMessage> {
    const type = method === "PATCH" ? "strategic-merge-patch+json" : "json";
    const headers = {
      authorization: `Bearer ${this.#token}`,
      "content-type": `application/${type}`,
    };
    const target = { host: HOST, port: this.#port, agent: this.#agent };
    const outgoing = request({ ...target, method, path, headers });
    const json = body === undefined ? "" : JSON.stringify(body);
    outgoing.setHeader("content-length", Buffer.byteLength(json)).end(json);
    const [response] = (await once(outgoing, "response")) as [IncomingMessage];
    // A later failure of the connection is reported by the response.
    outgoing.on("error", () => {});
    const status = response.statusCode!;
    if (status >= 300) throw new ApiError(status, `${path}: ${status} ${await text(response)}`);
    return response;
  }

  async #dispose(): Promise<void> {
    this.#agent.destroy();
    await this.#process?.stop();
    this.#directory.remove();
  }
}
