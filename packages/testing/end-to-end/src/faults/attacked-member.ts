/**
 * A real member under light legitimate load. The tests in one file share the member and send it
 * malicious input. They check guarantee P14: the process survives, well-behaved clients get correct
 * responses, and memory is released.
 */

import assert from "node:assert/strict";
import { after, before, type TestContext } from "node:test";
import { HANG_LIMIT_MS, kvorumServer, MemberProcess } from "@kvorum/testkit";
import { HonestClient } from "./honest-client.ts";
import { residentMib, settlesWithin } from "./process-memory.ts";

/** Maximum growth in a member's memory use after an attack. */
export const GROWTH_LIMIT_MIB = 64;
const WARM_UP_ROUNDS = 40;

export class AttackedMember {
  /** The `skip` option for each test: the reason why no member is available, or false. */
  readonly skip: string | false;
  readonly #wrongLines: RegExp;
  #process: MemberProcess | null = null;
  #honest: HonestClient | null = null;
  /** Resident memory before the first test. */
  baseMib = 0;

  /**
   * Registers hooks that start the member before the file's first test and stop it after the last.
   */
  constructor(options: { flags?: () => Promise<readonly string[]>; mayLogErrors?: boolean } = {}) {
    const command = kvorumServer();
    this.skip = command === null ? "packages/commands/etcd is not built" : false;
    this.#wrongLines =
      options.mayLogErrors === true ? /"level":"(fatal|panic)"/ : /"level":"(error|fatal|panic)"/;
    if (command === null) return;
    before(async () => {
      const flags = (await options.flags?.()) ?? [];
      this.#process = await MemberProcess.start({ command, flags });
      this.#honest = await HonestClient.start(this.clientPort);
      await this.honest.verify(WARM_UP_ROUNDS);
      this.baseMib = this.residentMib;
    });
    after(async () => {
      await this.#honest?.stop();
      await this.#process?.dispose();
    });
  }

  get process(): MemberProcess {
    return this.#process!;
  }

  get honest(): HonestClient {
    return this.#honest!;
  }

  get clientPort(): number {
    return this.process.clientPort;
  }

  get residentMib(): number {
    return residentMib(this.process.pid!);
  }

  /**
   * Asserts that the process is still running and serving other clients normally. Call this at the
   * end of every test.
   */
  async unharmed(): Promise<void> {
    this.lives();
    await this.honest.verify();
    const lines = this.process.output.split("\n");
    assert.deepEqual(
      lines.filter((line) => this.#wrongLines.test(line)),
      [],
    );
  }

  lives(): void {
    const { pid, output } = this.process;
    assert.notEqual(pid, null, `the member ended:\n${output.slice(-3000)}`);
  }

  /** Waits for resident memory to return to within `GROWTH_LIMIT_MIB` of the baseline. */
  async givesMemoryBack(t: TestContext): Promise<void> {
    const nowMib = await settlesWithin({
      pid: this.process.pid!,
      baseMib: this.baseMib,
      growthMib: GROWTH_LIMIT_MIB,
      limitMs: HANG_LIMIT_MS,
    });
    t.diagnostic(`resident ${this.baseMib.toFixed(0)} MiB before, ${nowMib.toFixed(0)} MiB after`);
  }
}
