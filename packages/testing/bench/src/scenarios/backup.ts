/**
 * Measures `etcdctl snapshot save` and HashKV on a 200 MB store. Each server uses the `etcdctl` in
 * its directory, falling back to the `etcdctl` on PATH. For the "snapshot transfer" figure, the
 * client discards the received bytes, so that figure shows how much of the time the member accounts
 * for.
 */

import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { prefillPlan } from "../comparison.ts";
import { runLoadProcess } from "../load-process.ts";
import { CountingClient } from "./counting-client.ts";
import { etcdctlOf, type Figure, type Scenario } from "./scenario.ts";

/** With its key and metadata, a record takes about 1,000 bytes of a snapshot. */
const VALUE_BYTES = 900;
const NO_REQUEST = new Uint8Array(0);

export const backupScenario: Scenario = {
  name: "backup",
  async run(site) {
    const { command, directory, isQuick, seed } = site.options;
    const keysCount = isQuick ? 2000 : 200_000;
    const member = await site.startMember();
    await runLoadProcess(
      prefillPlan(member.clientPort, { seed, keysCount, valueBytes: VALUE_BYTES }),
    );
    await member.restart();
    const target = mkdtempSync(join(directory ?? tmpdir(), "kvorum-backup-"));
    const client = new CountingClient(member.clientPort);
    const figures: Figure[] = [];
    const time = async (name: string, work: () => Promise<unknown>): Promise<void> => {
      const startMs = performance.now();
      await work();
      figures.push({ name, value: performance.now() - startMs, unit: "ms", better: "less" });
    };
    try {
      const etcdctl = etcdctlOf(command);
      if (etcdctl !== null) {
        const args = [
          `--endpoints=127.0.0.1:${member.clientPort}`,
          "snapshot",
          "save",
          join(target, "db"),
        ];
        await time("snapshot save", () => promisify(execFile)(etcdctl, args));
      }
      const leastBytes = keysCount * VALUE_BYTES;
      await time("snapshot transfer", () =>
        client.call("Maintenance/Snapshot", NO_REQUEST, leastBytes),
      );
      await time("HashKV", () => client.call("Maintenance/HashKV", NO_REQUEST));
      return figures;
    } finally {
      client.close();
      rmSync(target, { recursive: true });
    }
  },
};
