/** One server for all tests in a file, reset before each test. */

import type { Etcd } from "@kvorum/library";
import { startEtcd, type TestEtcd, type TestEtcdOptions } from "./test-etcd.ts";

type Hook = (work: () => Promise<void>) => unknown;

/** The hooks of a test runner: `node:test`, `vitest`, or the globals of jest and mocha. */
export type TestHooks =
  | { readonly before: Hook; readonly beforeEach: Hook; readonly after: Hook }
  | { readonly beforeAll: Hook; readonly beforeEach: Hook; readonly afterAll: Hook };

/** The server and client that `etcdForTests()` manages. */
export interface EtcdForTests {
  /** The server. It is available once the first test starts. */
  readonly server: TestEtcd;
  /** A client that all tests share. It is closed after the last test. */
  readonly client: Etcd;
}

/**
 * Starts one server for all tests of a file, and resets it before each test.
 *
 * @example
 * import * as runner from "node:test"; // or from "vitest"; jest has them all in globalThis
 * const etcd = etcdForTests(runner);
 * runner.test("a put", async () => {
 *   await etcd.client.put("k", "v");
 * });
 */
export function etcdForTests(hooks: TestHooks, options: TestEtcdOptions = {}): EtcdForTests {
  const started: { server?: TestEtcd; client?: Etcd } = {};
  const existing = <Part>(part: Part | undefined): Part => {
    if (part === undefined) throw new Error("the server is not available until tests start");
    return part;
  };
  const before = "beforeAll" in hooks ? hooks.beforeAll : hooks.before;
  const after = "afterAll" in hooks ? hooks.afterAll : hooks.after;
  before(async () => {
    started.server = await startEtcd(options);
    started.client = started.server.client();
  });
  hooks.beforeEach(async () => started.server?.reset());
  after(async () => started.server?.stop());
  return {
    get server() {
      return existing(started.server);
    },
    get client() {
      return existing(started.client);
    },
  };
}
