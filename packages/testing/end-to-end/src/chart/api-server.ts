/** A real kube-apiserver on loopback, which stores its objects in a Kvorum member. It has no nodes. */

import { execFileSync } from "node:child_process";
import { generateKeyPairSync } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { HttpClient } from "@kvorum/net";
import {
  freePorts,
  HANG_LIMIT_MS,
  kvorumServer,
  MemberProcess,
  pause,
  ServerChild,
  TemporaryDirectory,
  until,
} from "@kvorum/testkit";

/** Helm 3 and Helm 4. */
export const HELM_PROGRAMS = ["helm-3", "helm"] as const;

const TOKEN = "test-token";
/** The server generates a self-signed certificate. */
const TLS = { isServerVerified: false };

export class ApiServer implements AsyncDisposable {
  readonly #directory = TemporaryDirectory.create({ name: "kube-apiserver" });
  readonly #child = new ServerChild(join(this.#directory.path, "log"));
  readonly #member: MemberProcess | null;
  readonly #url: string;

  private constructor(member: MemberProcess | null, port: number) {
    this.#member = member;
    this.#url = `https://127.0.0.1:${port}`;
  }

  /** @param servers - the client URLs of a running cluster. By default, a member is started. */
  static async start(servers?: string, flags: readonly string[] = []): Promise<ApiServer> {
    const [port] = await freePorts(1);
    const member = servers ? null : await MemberProcess.start({ command: kvorumServer()! });
    const server = new ApiServer(member, port!);
    try {
      await server.#launch(port!, servers ?? member!.clientUrl, flags);
      return server;
    } catch (error) {
      await server[Symbol.asyncDispose]();
      throw error;
    }
  }

  async #launch(port: number, servers: string, flags: readonly string[]): Promise<void> {
    const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
    const key = this.#write("key.pem", `${privateKey.export({ type: "sec1", format: "pem" })}`);
    this.#child.start([
      "kube-apiserver",
      `--etcd-servers=${servers}`,
      ...flags,
      `--cert-dir=${this.#directory.path}`,
      ...["--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", `--secure-port=${port}`],
      ...["--endpoint-reconciler-type=none", "--service-cluster-ip-range=10.0.0.0/24"],
      ...[`--service-account-key-file=${key}`, `--service-account-signing-key-file=${key}`],
      `--service-account-issuer=${this.#url}`,
      `--token-auth-file=${this.#write("tokens.csv", `${TOKEN},admin,1,system:masters\n`)}`,
    ]);
    const isReady = async (): Promise<boolean> => {
      if (this.#child.exit !== null) throw new Error(this.#child.output.slice(-3000));
      await pause(200);
      return this.send("GET", "/readyz").then(
        () => true,
        () => false,
      );
    };
    await until(isReady, { limitMs: HANG_LIMIT_MS, what: "kube-apiserver" });
  }

  /** Returns the response body. Rejects with it if the request fails or causes a warning. */
  async send(method: string, path: string, object?: object): Promise<string> {
    const { status, headers, body } = await new HttpClient({ tls: () => TLS }).send(
      this.#url + path,
      {
        method,
        headers: { Authorization: `Bearer ${TOKEN}`, "Content-Type": "application/json" },
        body: object && JSON.stringify(object),
      },
    );
    if (status < 300 && headers.warning === undefined) return `${body}`;
    throw new Error(`${method} ${path}: ${status} ${headers.warning ?? body}`);
  }

  /** Runs Helm against this server, with `values` on stdin. */
  helm(program: (typeof HELM_PROGRAMS)[number], values: object, ...args: string[]): string {
    const connection = [
      `--kube-apiserver=${this.#url}`,
      `--kube-token=${TOKEN}`,
      "--kube-insecure-skip-tls-verify",
    ];
    const { path } = this.#directory;
    return execFileSync(program, [...args, "--values=-", ...connection], {
      input: JSON.stringify(values),
      encoding: "utf8",
      stdio: "pipe",
      env: { PATH: process.env["PATH"], HOME: path, KUBECONFIG: "/dev/null" },
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#child.kill();
    await this.#member?.dispose();
    this.#directory.remove();
  }

  #write(name: string, text: string): string {
    const path = join(this.#directory.path, name);
    writeFileSync(path, text);
    return path;
  }
}
