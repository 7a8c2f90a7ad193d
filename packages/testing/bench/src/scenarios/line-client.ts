/** A client program that reads commands from stdin and prints one line for each. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { LoadError } from "../load-run.ts";
import type { ScenarioSite } from "./scenario.ts";

/**
 * Starts the program, which is stopped with the site. The returned function sends its command, if it
 * has one, and resolves with the next line. It rejects with a LoadError if the program has exited.
 */
export function startLineClient(site: ScenarioSite, program: string, args: readonly string[]) {
  const client = spawn(program, args);
  const closed = once(client, "close");
  const errors = text(client.stderr);
  site.onDispose(async () => {
    client.kill();
    await closed;
  });
  const lines = createInterface(client.stdout)[Symbol.asyncIterator]();
  const send = async (command?: string): Promise<string> => {
    if (command !== undefined) client.stdin.write(`${command}\n`);
    const line = await lines.next();
    if (line.done) throw new LoadError(`${program}: ${await errors}`);
    return line.value;
  };
  return Object.assign(send, { pid: client.pid! });
}
