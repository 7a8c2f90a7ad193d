/**
 * A member shared by the interoperability tests of one file. It runs the server named by
 * KVORUM_TEST_SERVER, or the built Kvorum by default. If no server is available, the tests are
 * skipped with a reason.
 */

import { MemberProcess, serverUnderTest } from "@kvorum/testkit";

export class ServerFixture {
  /** The value of a test's `skip` option. */
  readonly skip: string | false;
  readonly isKvorum: boolean;
  #member: MemberProcess | null = null;

  /**
   * @param missing - the result of skipWithout() for the tests' other requirements; false if all
   *   are met.
   */
  constructor(missing: string | false = false) {
    const server = serverUnderTest();
    this.skip = typeof server === "string" ? server : missing;
    this.isKvorum = typeof server !== "string" && server.isKvorum;
  }

  /** Starts the member unless the tests are skipped. Call it from before(). */
  async start(): Promise<void> {
    const server = serverUnderTest();
    if (this.skip !== false || typeof server === "string") return;
    this.#member = await MemberProcess.start({ command: server });
  }

  /** Kills the member and removes its directory. Call it from after(). */
  async stop(): Promise<void> {
    await this.#member?.dispose();
  }

  get member(): MemberProcess {
    if (this.#member === null) throw new Error("the fixture is not started");
    return this.#member;
  }
}
