/**
 * Compares Node.js client libraries against the same member, to show what an application gains by
 * switching.
 */

import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import type { Figure, Scenario } from "./scenario.ts";

const program = fileURLToPath(new URL("../../client-program.mjs", import.meta.url));
const libraries = ["kvorum", "etcd3", "grpc-js"];

interface ClientFigures {
  readonly startMs: number;
  readonly firstResponseMs: number;
  readonly getsPerSecond: number;
  readonly putsPerSecond: number;
  readonly memoryMb: number;
}

export const clientLibrariesScenario: Scenario = {
  name: "client libraries",
  async run(site) {
    const member = await site.startMember();
    const endpoint = `127.0.0.1:${member.clientPort}`;
    const figures: Figure[] = [];
    for (const library of libraries) {
      const args = [program, library, endpoint, String(site.options.durationMs)];
      const { stdout } = await promisify(execFile)(process.execPath, args);
      const result = JSON.parse(stdout) as ClientFigures;
      figures.push(
        { name: `${library}: gets`, value: result.getsPerSecond, unit: "/s", better: "more" },
        { name: `${library}: puts`, value: result.putsPerSecond, unit: "/s", better: "more" },
        { name: `${library}: start`, value: result.startMs, unit: "ms", better: "less" },
        {
          name: `${library}: first response`,
          value: result.firstResponseMs,
          unit: "ms",
          better: "less",
        },
        { name: `${library}: memory`, value: result.memoryMb, unit: "MB", better: "less" },
      );
    }
    return figures;
  },
};
