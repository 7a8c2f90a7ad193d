/** Runs the folders of `kvorum init` on hosts in network namespaces, and follows its printed steps. */

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { cpSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { HANG_LIMIT_MS, NamespaceNetwork, repositoryRoot, ServerChild } from "@kvorum/testkit";
import { CONFIG_FILE, INSTALL_DIR, STATE_DIR } from "../cluster/layout.ts";
import type { Step } from "../commands/steps.ts";
import { fakeSsh } from "./ssh.ts";
import type { Workspace } from "./workspace.ts";

const COMMANDS = join(repositoryRoot, "bin");

/** The member on host 0 is named `m0`, and so on. */
export class Hosts implements AsyncDisposable {
  readonly network: NamespaceNetwork = NamespaceNetwork.create(4);
  readonly #space: Workspace;
  readonly #members = new Map<number, ServerChild>();

  constructor(space: Workspace) {
    this.#space = space;
  }

  /** Returns the host's argument for `kvorum init`. */
  argument(host: number): string {
    return `m${host}=${this.network.address(host)}`;
  }

  url(host: number, port = 2379): string {
    return `https://${this.network.address(host)}:${port}`;
  }

  /** The directory that stands in for the host's /etc/etcd and /var/lib/etcd. */
  home(host: number): string {
    return this.#space.outside(`hosts/${this.network.address(host)}`);
  }

  /** Gives the host another address, which the kernel then chooses as the source of connections. */
  async preferAnotherAddress(host: number): Promise<void> {
    const address = this.network.address(host);
    const other = address.replace(/\d+$/, String(100 + host));
    const script = `set -- $(ip route show scope link)
      ip addr add ${other}/32 dev $3
      ip route replace $1 dev $3 src ${other}`;
    const [program, ...args] = this.network.launcher(host);
    await promisify(execFile)(program!, [...args, "sh", "-ec", script]);
  }

  /** Installs the member's folder, and starts or restarts the member. */
  async start(host: number, program: string = join(COMMANDS, "etcd")): Promise<ServerChild> {
    await this.#members.get(host)?.kill();
    const home = this.home(host);
    cpSync(this.#space.path(`m${host}`), home, { recursive: true });
    const config = join(home, CONFIG_FILE);
    const text = this.#space.read(`m${host}/${CONFIG_FILE}`);
    writeFileSync(config, text.replaceAll(INSTALL_DIR, home).replaceAll(STATE_DIR, home));
    const member = new ServerChild(join(home, "log"));
    member.start([...this.network.launcher(host), program, "--config-file", config]);
    this.#members.set(host, member);
    return member;
  }

  /** Runs a script as the administrator, in the cluster's directory, and returns its output. */
  async shell(script: string): Promise<string> {
    const env = {
      PATH: `${fakeSsh(this.#space.outside("hosts"))}:${COMMANDS}:${process.env["PATH"]}`,
      HOME: this.#space.outside("."),
      ETCDCTL_DIAL_TIMEOUT: "20s",
      ETCDCTL_COMMAND_TIMEOUT: "20s",
    };
    const options = { cwd: this.#space.out, env, timeout: 3 * HANG_LIMIT_MS };
    return (await promisify(execFile)("sh", ["-ec", `. admin/env\n${script}`], options)).stdout;
  }

  /** Runs the commands of one step. Copies to a host go to its `home`. */
  follow(steps: readonly Step[], text: RegExp): Promise<string> {
    const step = steps.find((one) => text.test(one.text));
    assert.ok(step, `no step matches ${text}`);
    return this.shell(step.commands.join("\n"));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const member of this.#members.values()) await member.kill();
    this.network.dispose();
  }
}
