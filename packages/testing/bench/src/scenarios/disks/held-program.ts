import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { LoadError } from "../../load-run.ts";
import type { ScenarioSite } from "../scenario.ts";

/** Runs a program until the scenario finishes and closes its input. Returns its first line. */
export async function hold(
  site: ScenarioSite,
  program: string,
  args: readonly string[],
): Promise<string> {
  const child = spawn(program, args);
  const closed = once(child, "close");
  const errors = text(child.stderr);
  site.onDispose(async () => {
    child.stdin.destroy();
    await closed;
  });
  const line = await createInterface(child.stdout)[Symbol.asyncIterator]().next();
  if (line.done) throw new LoadError(`failed to set up a disk: ${await errors}`);
  return line.value;
}
