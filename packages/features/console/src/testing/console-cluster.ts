/** A cluster of member processes, three by default, and a browser. */

import assert from "node:assert/strict";
import { after, before, type TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { toBase64 } from "@kvorum/key-formats/bytes";
import { Cluster, type ClusterMember, kvorumServer } from "@kvorum/testkit";
import type { Browser, Page } from "playwright-core";
import { launchBrowser, openTab, type TabOptions } from "./browser.ts";

export const ROOT = { name: "root", password: "root-password" };
/** A user who may write keys under `app/` and read keys under `shared/`. */
export const ALICE = { name: "alice", password: "alice-password" };

export class ConsoleCluster {
  cluster!: Cluster;
  browser!: Browser;
  /** The member that serves the console and `api`. */
  member!: ClusterMember;
  #isAuthEnabled = false;

  /**
   * Creates a cluster that starts before the suite's tests and stops after them. Call this inside
   * `describe`.
   */
  static forSuite(flags: readonly string[] = [], size = 3): ConsoleCluster {
    const fixture = new ConsoleCluster();
    before(() => fixture.start(flags, size));
    after(() => fixture.stop());
    return fixture;
  }

  async start(flags: readonly string[] = [], size = 3): Promise<void> {
    const programs = Array.from({ length: size }, () => kvorumServer()!);
    this.cluster = await Cluster.start({ programs, flags: ["--bcrypt-cost=4", ...flags] });
    this.member = this.cluster.members[0]!;
    this.browser = await launchBrowser();
  }

  async stop(): Promise<void> {
    await this.browser?.close();
    await this.cluster?.dispose();
  }

  /** @param path - the path relative to /console/, such as `keys?key=a`. */
  url(path: string): string {
    return `${this.member.clientUrl}/console/${path}`;
  }

  /** Opens a tab that closes after the test. Any fault in the tab fails the test. */
  async open(t: TestContext, path: string, options: TabOptions = {}): Promise<Page> {
    const { page, faults } = await openTab(this.browser, this.url(path), options);
    t.after(async () => {
      await page.close();
      assert.deepEqual(faults, []);
    });
    return page;
  }

  /** Calls the plain API, as root if auth is enabled. An object is sent as JSON. */
  fetch(method: string, path: string, body?: string | Uint8Array | object): Promise<Response> {
    const isRaw = body === undefined || typeof body === "string" || body instanceof Uint8Array;
    const basic = `Basic ${btoa(`${ROOT.name}:${ROOT.password}`)}`;
    return fetch(`${this.member.clientUrl}/api/v1/${path}`, {
      method,
      headers: this.#isAuthEnabled ? { Authorization: basic } : {},
      body: isRaw ? ((body ?? null) as BodyInit | null) : JSON.stringify(body),
    });
  }

  /** Like `fetch`, but asserts success and returns the JSON. */
  async api<Result>(...args: Parameters<ConsoleCluster["fetch"]>): Promise<Result> {
    const response = await this.fetch(...args);
    const text = await response.text();
    assert.ok(response.ok, `${args[0]} ${args[1]}: ${text}`);
    return JSON.parse(text);
  }

  /** Writes the keys in transactions of up to 100 keys, and returns the last revision. */
  async put(entries: { readonly [key: string]: string }): Promise<number> {
    const operations = Object.entries(entries).map(([key, value]) => ({
      putBase64: toBase64(key),
      valueBase64: toBase64(value),
    }));
    let revision = 0;
    while (operations.length > 0) {
      const body = { do: operations.splice(0, 100) };
      ({ revision } = await this.api<{ revision: number }>("POST", "txn", body));
    }
    return revision;
  }

  /** Unlike `cluster.leader()`, this also works with auth enabled. */
  async leader(): Promise<ClusterMember> {
    for (;;) {
      const { leader } = await this.api<{ leader?: string }>("POST", "rpc/maintenance/status");
      const found = this.cluster.up.find(({ id }) => String(BigInt.asUintN(64, id)) === leader);
      if (found !== undefined) return found;
      await sleep(50);
    }
  }

  /** Adds ROOT and ALICE, and enables auth. */
  async enableAuth(): Promise<void> {
    const auth = (method: string, body: object) => this.api("POST", `rpc/auth/${method}`, body);
    for (const { name, password } of [ROOT, ALICE]) {
      await auth("user/add", { name, password });
      await auth("role/add", { name });
      await auth("user/grant", { user: name, role: name });
    }
    for (const [permType, folder] of [
      ["READWRITE", "app"],
      ["READ", "shared"],
    ]) {
      const perm = { permType, key: btoa(`${folder}/`), range_end: btoa(`${folder}0`) };
      await auth("role/grant", { name: ALICE.name, perm });
    }
    await auth("enable", {});
    this.#isAuthEnabled = true;
  }
}
