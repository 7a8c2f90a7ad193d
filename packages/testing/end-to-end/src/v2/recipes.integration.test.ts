/** Runs the v2 API recipes in docs/examples/v2, unmodified. */

import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { repositoryRoot, skipWithout } from "@kvorum/testkit";
import { ServerFixture } from "../interop/server-fixture.ts";
import { send } from "./compare-v2.ts";

const fixture = new ServerFixture(skipWithout("curl", "sh"));
const options = { skip: fixture.skip, timeout: 90_000 };
const children = new Set<ChildProcess>();
before(() => fixture.start());
after(async () => {
  for (const child of children) if (child.pid !== undefined) killTree(child);
  await fixture.stop();
});

/** Starts a script in a new process group, with the member's URL as its first argument. */
function start(script: string, ...words: readonly string[]): ChildProcess {
  const path = join(repositoryRoot, "docs/examples/v2", script);
  const child = spawn("sh", [path, fixture.member.clientUrl, ...words], {
    detached: true,
    stdio: ["ignore", "pipe", "inherit"],
  });
  children.add(child);
  return child;
}

/** Kills the child and all its descendants simultaneously, as a power failure would. */
function killTree(child: ChildProcess): void {
  children.delete(child);
  try {
    process.kill(-child.pid!, "SIGKILL");
  } catch (error) {
    assert.equal((error as NodeJS.ErrnoException).code, "ESRCH");
  }
}

async function output(child: ChildProcess): Promise<string> {
  let text = "";
  child.stdout!.on("data", (chunk: Buffer) => {
    text += chunk.toString();
  });
  const [code] = (await once(child, "close")) as [number | null];
  children.delete(child);
  assert.equal(code, 0, text);
  return text;
}

/** Resolves with the first line that the child prints. */
async function firstLine(child: ChildProcess): Promise<string> {
  const [chunk] = (await once(child.stdout!, "data")) as [Buffer];
  return chunk.toString().trim();
}

test("exactly one of many concurrent creates of a key succeeds", options, async () => {
  const { clientUrl } = fixture.member;
  const replies = await Promise.all(
    Array.from({ length: 30 }, (_, i) =>
      send(clientUrl, {
        method: "PUT",
        path: "/v2/keys/race?prevExist=false",
        body: `value=${i}`,
      }),
    ),
  );
  assert.equal(replies.filter(({ status }) => status === 201).length, 1);
  assert.equal(replies.filter(({ status }) => status === 412).length, 29);
});

test("lock.sh lets one command run at a time", options, async () => {
  const outputs = await Promise.all(
    Array.from({ length: 4 }, () =>
      output(start("lock.sh", "one", "30", "sh", "-c", "date +%s%N; sleep 0.2; date +%s%N")),
    ),
  );
  const spans = outputs.map((text) => text.trim().split("\n").map(BigInt));
  spans.sort(([a], [b]) => (a! < b! ? -1 : 1));
  for (let i = 1; i < spans.length; i++)
    assert.ok(spans[i]![0]! > spans[i - 1]![1]!, String(spans));
});

test("the lock passes to the next waiter if its holder is killed", options, async () => {
  const holder = start("lock.sh", "mortal", "3", "sh", "-c", "echo held; sleep 60");
  assert.equal(await firstLine(holder), "held");
  const next = output(start("lock.sh", "mortal", "3", "echo", "mine"));
  killTree(holder);
  assert.equal(await next, "mine\n");
});

test("ordered-lock.sh grants the lock in FIFO order", options, async () => {
  const { clientUrl } = fixture.member;
  const first = start("ordered-lock.sh", "line", "30", "sh", "-c", "echo held; sleep 2");
  assert.equal(await firstLine(first), "held");
  const order: number[] = [];
  const waiting: Promise<unknown>[] = [];
  for (let i = 0; i < 3; i++) {
    waiting.push(
      output(start("ordered-lock.sh", "line", "30", "echo", String(i))).then(() => order.push(i)),
    );
    // Wait until this waiter is queued before starting the next one.
    for (;;) {
      const { body } = await send(clientUrl, { method: "GET", path: "/v2/keys/queues/line" });
      if ((body.match(/waiting/g) ?? []).length >= i + 2) break;
    }
  }
  await Promise.all(waiting);
  assert.deepEqual(order, [0, 1, 2]);
});

test("queue.sh delivers each job to one consumer, oldest first", options, async () => {
  for (const job of ["first", "second job", "third"]) {
    await output(start("queue.sh", "work", "put", job));
  }
  assert.equal(await output(start("queue.sh", "work", "take")), "first\n");
  const rest = await Promise.all([1, 2].map(() => output(start("queue.sh", "work", "take"))));
  assert.deepEqual(rest.sort(), ["second job\n", "third\n"]);
  const late = output(start("queue.sh", "work", "take"));
  await output(start("queue.sh", "work", "put", "late"));
  assert.equal(await late, "late\n");
});

test("election.sh elects one leader, and a new one if it is killed", options, async () => {
  const leader = start("election.sh", "shift", "3", "ann", "sh", "-c", "echo ann; sleep 60");
  assert.equal(await firstLine(leader), "ann");
  const second = start("election.sh", "shift", "3", "bob", "echo", "bob");
  killTree(leader);
  assert.equal(await firstLine(second), "bob");
  assert.equal((await once(second, "close"))[0], 0);
  children.delete(second);
});
