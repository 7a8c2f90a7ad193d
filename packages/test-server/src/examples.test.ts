/** Every program in examples/, with its terminals side by side in this process. */

import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { readdirSync } from "node:fs";
import { createRequire } from "node:module";
import { after, before, beforeEach, test } from "node:test";
import { fileURLToPath, pathToFileURL } from "node:url";
import type { Etcd } from "@kvorum/library";
import type { TestEtcd } from "./index.ts";

const examples = fileURLToPath(new URL("../../../examples", import.meta.url));
// The examples import the built package, so the server's client must come from there too.
const { startEtcd } = createRequire(`${examples}/run.mjs`)("kvorum/testing") as {
  startEtcd(): Promise<TestEtcd>;
};

let server: TestEtcd;
let etcd: Etcd;
const tried = new Set<string>();

before(async () => {
  server = await startEtcd();
  etcd = server.client();
});
beforeEach(() => server.reset());
after(() => server.stop());

interface Terminal {
  readonly lines: string[];
  /** Resolves when the program has printed a line like this. */
  prints(line: string): Promise<void>;
  /** Ctrl-C; resolves when the program has ended. */
  stop(): Promise<void>;
  readonly ended: Promise<void>;
}

async function open(name: string, ...args: readonly string[]): Promise<Terminal> {
  tried.add(name);
  const program = (await import(pathToFileURL(`${examples}/${name}/main.mjs`).href)) as {
    main: (context: object) => Promise<void>;
  };
  const lines: string[] = [];
  const stop = new AbortController();
  let printed: () => void = () => {};
  const print = (...values: unknown[]): void => {
    lines.push(values.join(" "));
    printed();
  };
  const ended = program.main({ etcd, args, print, signal: stop.signal }).catch((error) => {
    if (!stop.signal.aborted) throw error;
  });
  return {
    lines,
    ended,
    async prints(line) {
      while (!lines.includes(line)) {
        await Promise.race([
          new Promise<void>((resolve) => {
            printed = resolve;
          }),
          ended.then(() => assert.ok(lines.includes(line), `${line} is not in ${lines}`)),
        ]);
      }
    },
    async stop() {
      stop.abort();
      await ended;
    },
  };
}

async function output(name: string, ...args: readonly string[]): Promise<string[]> {
  const terminal = await open(name, ...args);
  await terminal.ended;
  return terminal.lines;
}

test("first-steps", async () => {
  assert.deepEqual(await output("first-steps", "put"), ["Revision: true"]);
  assert.deepEqual(await output("first-steps", "get"), ["bye"]);
  assert.deepEqual(await output("first-steps", "prefix"), ["/cron/jobs/job1 bye"]);
  assert.deepEqual(await output("first-steps", "delete"), ["true"]);
  assert.deepEqual(await output("first-steps", "lease"), ["kv did not expire: true"]);
  const first = await open("first-steps", "lock");
  await first.prints("working");
  assert.deepEqual(await output("first-steps", "lock"), ["the lock is taken: xxx"]);
  await first.stop();
});

test("shared-configuration", async () => {
  const follower = await open("shared-configuration", "follow");
  await follower.prints("level info");
  await output("shared-configuration", "set", '{"level":"debug"}');
  await follower.prints("level debug");
  await follower.stop();
});

test("service-registration, load-balancing and names-for-services", async () => {
  const one = await open("service-registration", "serve", "api", "10.0.0.1:80");
  const two = await open("service-registration", "serve", "api", "10.0.0.2:80");
  await Promise.all([one.prints("api at 10.0.0.1:80"), two.prints("api at 10.0.0.2:80")]);
  const found = await output("service-registration", "find", "api");
  assert.deepEqual(found.sort(), ["10.0.0.1:80", "10.0.0.2:80"]);
  const spread = await output("load-balancing", "api", "4");
  assert.equal(spread.filter((line) => line.endsWith("10.0.0.1:80")).length, 2);
  await two.stop();
  const names = await open("names-for-services", "0");
  while (names.lines.length === 0) await new Promise((resolve) => setImmediate(resolve));
  const socket = createSocket("udp4");
  const query = Buffer.from("\0\x07\x01\0\0\x01\0\0\0\0\0\0\x03api\0\0\x01\0\x01", "latin1");
  socket.send(query, Number(names.lines[0]!.slice(5)), "127.0.0.1");
  const [answer] = (await once(socket, "message")) as [Buffer];
  assert.equal(answer.readUInt16BE(6), 1);
  assert.deepEqual([...answer.subarray(-4)], [10, 0, 0, 1]);
  socket.close();
  await names.stop();
  await one.stop();
});

test("publish-subscribe and notices", async () => {
  for (const [name, listen, say, text] of [
    ["publish-subscribe", ["listen", "news"], ["say", "news"], "hello"],
    ["notices", ["wait"], ["tell"], "ready"],
  ] as const) {
    const listener = await open(name, ...listen);
    // Who comes too late hears nothing, so it is said until it was heard.
    while (listener.lines.length === 0) await output(name, ...say, text);
    assert.equal(listener.lines[0], text);
    await listener.stop();
  }
});

test("split-work", async () => {
  const one = await open("split-work", "host-1");
  await one.prints("host-1: billing mail search shop users video");
  const two = await open("split-work", "host-2");
  const share = (terminal: Terminal) => terminal.lines.at(-1)!.split(" ").slice(1);
  while (two.lines.length === 0 || share(one).length + share(two).length !== 6) {
    await new Promise((resolve) => setImmediate(resolve));
  }
  await two.stop();
  await one.prints("host-1: billing mail search shop users video");
  await one.stop();
});

test("cached-table", async () => {
  await output("cached-table", "set", "DE", "Germany");
  assert.deepEqual(await output("cached-table", "look", "DE", "FR"), ["DE Germany", "FR unknown"]);
});

test("heartbeats and cluster-monitor", async () => {
  const ann = await open("heartbeats", "ann");
  const bob = await open("heartbeats", "bob");
  await Promise.all([ann.prints("bob is here"), bob.prints("ann is here")]);
  await bob.stop();
  await ann.prints("bob is gone");
  await ann.stop();
  const monitor = await open("cluster-monitor", "watch");
  const agent = await open("cluster-monitor", "agent", "web-1");
  await Promise.race([monitor.prints("web-1 is up"), agent.ended]);
  await agent.stop();
  await monitor.prints("web-1 is down");
  await monitor.stop();
});

test("job-dispatch, fifo-queue and progress-reports", async () => {
  const host = await open("job-dispatch", "host", "web-1");
  assert.deepEqual(await output("job-dispatch", "send", "web-1", "restart"), ["restart: done"]);
  await host.stop();
  await output("fifo-queue", "push", "one", "two", "three");
  const worker = await open("fifo-queue", "work");
  await worker.prints("three");
  assert.deepEqual(worker.lines, ["one", "two", "three"]);
  await worker.stop();
  const watcher = await open("progress-reports", "look", "backup");
  while (!watcher.lines.includes("over")) await output("progress-reports", "work", "backup");
  await watcher.stop();
});

test("exclusive-lock, ordered-lock and dead-holder", async () => {
  const both = [await open("exclusive-lock"), await open("exclusive-lock")];
  await Promise.all(both.map(({ ended }) => ended));
  assert.ok(both.some(({ lines }) => lines[0] === "working"));
  const printers = await Promise.all(["a", "b"].map((name) => output("ordered-lock", name)));
  assert.ok(printers.every(([line]) => line!.includes("prints, number")));
  const holder = await open("dead-holder", "hold");
  await holder.prints("holding");
  await server.advance(20_000);
  assert.deepEqual(await output("dead-holder", "wait"), ["it is mine now"]);
  await holder.prints("lost it");
});

test("barriers", async () => {
  const holder = await open("barriers", "hold");
  await holder.prints("closed");
  const waiter = await open("barriers", "lifted");
  await server.advance(60_000);
  await waiter.prints("open");
  await holder.stop();
  const all = ["all are here", "all have left"];
  const meeting = [output("barriers", "together", "2"), output("barriers", "together", "2")];
  assert.deepEqual(await Promise.all(meeting), [all, all]);
});

test("leader-with-numbers and database-leader", async () => {
  const [ann] = await output("leader-with-numbers", "ann");
  assert.equal(ann, "ann is number 1");
  const first = await open("database-leader", "db-1");
  await first.prints("db-1 takes writes");
  const second = await open("database-leader", "db-2");
  await second.prints("db-2 follows db-1");
  await first.stop();
  await second.prints("db-2 takes writes");
  await second.stop();
});

test("no example is left out", () => {
  const folders = readdirSync(examples, { withFileTypes: true }).filter((one) => one.isDirectory());
  assert.deepEqual([...tried].sort(), folders.map(({ name }) => name).sort());
});
