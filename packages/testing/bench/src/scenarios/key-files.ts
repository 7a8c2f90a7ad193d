/** Checks that the duration of `kvorum import`, `export` and `ls` is linear in the number of keys. */

import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { repositoryRoot } from "@kvorum/base/testing";
import { TemporaryDirectory } from "@kvorum/testkit";
import { LoadError } from "../load-run.ts";
import type { Figure, Scenario } from "./scenario.ts";

/** Ten times the keys may take at most this many times as long. */
const MAX_RATIO = 12;

export const keyFilesScenario: Scenario = {
  name: "key files",
  async run(site) {
    const { isQuick } = site.options;
    const { clientUrl } = await site.startMember();
    const directory = TemporaryDirectory.create({ name: "key-files" });
    site.onDispose(async () => directory.remove());
    const file = join(directory.path, "keys.yaml");
    const figures: Figure[] = [];
    const smallerMs = new Map<string, number>();
    for (const keys of isQuick ? [200] : [5000, 50_000]) {
      const lines = Array.from(
        { length: keys },
        (_, i) => `s${i % 100}/k${i}: ${"v".repeat(100)}\n`,
      );
      writeFileSync(file, lines.join(""));
      const prefix = `app${keys}/`;
      const source = ["import", file, "--prefix", prefix, "--prune"];
      const commands = {
        import: [...source, "--apply"],
        check: [...source, "--check"],
        export: ["export", prefix],
        ls: ["ls", prefix],
      };
      for (const [name, words] of Object.entries(commands)) {
        const startMs = performance.now();
        await promisify(execFile)(
          join(repositoryRoot, "bin/kvorum"),
          [...words, `--endpoints=${clientUrl}`],
          { maxBuffer: 64 << 20 },
        );
        const value = performance.now() - startMs;
        const ratio = value / (smallerMs.get(name) ?? value);
        if (ratio > MAX_RATIO)
          throw new LoadError(
            `${name} of ten times the keys took ${ratio.toFixed(1)} times as long`,
          );
        smallerMs.set(name, value);
        figures.push({ name: `${name}, ${keys} keys`, value, unit: "ms", better: "less" });
      }
    }
    return figures;
  },
};
