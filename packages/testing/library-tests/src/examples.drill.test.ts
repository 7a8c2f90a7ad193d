/** Runs the commands in the header of each example as separate processes, and checks their output. */

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { Resolver } from "node:dns/promises";
import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { startEtcd } from "@kvorum/test-server";

const root = fileURLToPath(new URL("../../../..", import.meta.url));

/**
 * One step of an example's scenario:
 * - A pattern starts the header's next command and waits for the pattern in its output.
 * - `[n, pattern]` waits for the pattern in the output of command `n`.
 * - `[n, signal]` sends a signal to command `n`.
 * - "exit" waits for the latest command to exit successfully.
 * - "repeat" reruns the next command until the first command has printed something.
 * - "dig" emulates the `dig` command.
 */
type Step = RegExp | readonly [number, RegExp | NodeJS.Signals] | "exit" | "repeat" | "dig";
const START = /^/;
const CATALOG_FLAGS = { "enable-catalog": true, "health-check-allow": "127.0.0.1" };

const scenarios: Readonly<Record<string, readonly Step[]>> = {
  barriers: [/closed/, /waiting/, [0, "SIGINT"], [1, /is open/], START, /are here\nall have left/],
  "cached-table": [START, "exit", /DE Germany\nFR unknown/],
  "cluster-monitor": [START, /web-1 is up/, [0, "SIGINT"], [1, /web-1 is down/]],
  "database-leader": [
    /db-1 takes writes/,
    /db-2 follows db-1/,
    [0, "SIGINT"],
    [1, /db-2 takes writes/],
  ],
  "dead-holder": [/holding/, /waiting/, [0, "SIGKILL"], [1, /holding/], "exit"],
  "exclusive-lock": [/working/, /another process holds/, "exit"],
  "fifo-queue": [START, START, [0, /one\ntwo\nthree/]],
  "first-steps": [
    /Revision: \d+/,
    /bye/,
    /job1 bye/,
    /deleted/,
    /lease: 1\n.*release: 0/,
    /working/,
    /held by process \d+/,
  ],
  "health-checks": [
    /serving at/,
    /web: 127\.0\.0\.1:\d+\n/,
    [0, "SIGINT"],
    [1, /\d\nweb: no instances/],
  ],
  heartbeats: [START, /ann is here/, [0, /bob is here/], [1, "SIGINT"], [0, /bob is gone/]],
  "job-dispatch": [START, /restart nginx: done/, "exit"],
  "leader-with-numbers": [
    /ann leads/,
    /bob is number 2\n$/,
    [0, "SIGINT"],
    [1, /bob leads with fencing token \d+/],
  ],
  "load-balancing": [/listens/, /listens/, /^(?=.*from web-1)(?=.*from web-2).*request 4/s, "exit"],
  "names-for-services": [/api at/, /port \d+\n/, "dig"],
  notices: [START, "repeat", [0, /the index is built/]],
  "ordered-lock": [/ann holds/, /bob waits\n$/, [0, "SIGINT"], [1, /bob holds/]],
  "progress-reports": [/0 %/, /\d+ %/, [0, "SIGINT"], [1, /backup is not running/], "exit"],
  "publish-subscribe": [START, "repeat", [0, /hello/]],
  "service-registration": [/api at/, /^10\.0\.0\.1:80\n/, "exit"],
  "shared-configuration": [/level info/, START, [0, /level debug/]],
  "split-work": [/host-1: billing mail search shop users video/, /host-2: \w/, [0, /\nhost-1:/]],
};

function openTerminal(command: string, endpoint: string) {
  // The DNS example gets a free port.
  const line = command.replace(/^node/, 'exec "$0"').replace(" 5353", " 0");
  const child = spawn("sh", ["-c", line, process.execPath], {
    cwd: root,
    env: { ...process.env, ETCD: endpoint },
    stdio: ["ignore", "pipe", "inherit"],
  });
  const terminal = { child, output: "", isClosed: false, closed: once(child, "close") };
  child.stdout.on("data", (chunk) => (terminal.output += chunk));
  child.on("close", () => (terminal.isClosed = true));
  return terminal;
}

for (const entry of readdirSync(`${root}/examples`, { withFileTypes: true })) {
  // service-example.integration.test.ts compiles and runs the TypeScript service.
  if (!entry.isDirectory() || entry.name === "typescript-service") continue;
  // documents.integration.test.ts runs this one, which has no program.
  if (entry.name === "cluster-in-git") continue;
  test(`the ${entry.name} example works as its header describes`, async (t) => {
    const hasChecks = entry.name === "health-checks";
    await using server = await startEtcd({ flags: hasChecks ? CATALOG_FLAGS : {} });
    const checkers = { prefix: "kvorum/catalog/checkers/" };
    while (hasChecks && (await server.client().count(checkers)) === 0) await sleep(10);
    const source = readFileSync(`${root}/examples/${entry.name}/main.mjs`, "utf8");
    const commands = [...source.matchAll(/^\/\/ +terminal \d: +(.*)$/gm)].map((match) => match[1]!);
    const terminals: ReturnType<typeof openTerminal>[] = [];
    t.after(() => terminals.map(({ child }) => child.kill("SIGKILL")));
    const open = (command: string): number => terminals.push(openTerminal(command, server.url)) - 1;
    const expect = async (index: number, pattern: RegExp): Promise<void> => {
      const terminal = terminals[index]!;
      while (!pattern.test(terminal.output) && !terminal.isClosed) await sleep(10);
      assert.match(terminal.output, pattern);
    };
    for (const step of scenarios[entry.name]!) {
      if (step instanceof RegExp) await expect(open(commands.shift()!), step);
      else if (step === "exit") assert.equal((await terminals.at(-1)!.closed)[0], 0);
      else if (step === "repeat") {
        const command = commands.shift()!;
        while (terminals[0]!.output === "") await terminals[open(command)]!.closed;
      } else if (step === "dig") {
        const resolver = new Resolver();
        resolver.setServers([`127.0.0.1:${/\d+/.exec(terminals[1]!.output)![0]}`]);
        const name = commands.shift()!.split(" ").at(-1)!;
        assert.deepEqual(await resolver.resolve4(name), ["10.0.0.1"]);
      } else if (typeof step[1] === "string") terminals[step[0]]!.child.kill(step[1]);
      else await expect(step[0], step[1]);
    }
    assert.deepEqual(commands, []);
  });
}
