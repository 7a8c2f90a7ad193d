import assert from "node:assert/strict";
import { test } from "node:test";
import { ClusterError, type HttpResponse } from "./http-client.ts";
import { KeyWatcher, type KeyWatcherOptions } from "./key-watcher.ts";

function reply(status: number, index: number, body: object): HttpResponse {
  return { status, headers: { "x-etcd-index": String(index) }, body: JSON.stringify(body) };
}
const found = (index: number, modifiedIndex = index, action = "set") =>
  reply(200, index, { action, node: { key: "/k", value: `v${modifiedIndex}`, modifiedIndex } });
const absent = (index: number) => reply(404, index, { errorCode: 100 });
const cleared = reply(400, 2000, { errorCode: 401, message: "cleared", index: 2000 });
const empty = { status: 200, headers: {}, body: "" };
const down = new ClusterError(["connection refused"]);

/** Runs a watcher until it has used all responses or fails, and returns what it did. */
async function trace(
  responses: (HttpResponse | Error)[],
  options: Partial<KeyWatcherOptions> = {},
): Promise<string> {
  const steps: string[] = [];
  const watcher = new KeyWatcher({
    key: "/k",
    isRecursive: false,
    afterIndex: 0,
    async get({ waitIndex, quorum }) {
      steps.push(waitIndex ? `wait ${waitIndex}` : quorum ? "quorum" : "read");
      const response = responses.shift() ?? new Error("end");
      if (response instanceof Error) throw response;
      return response;
    },
    pause: async () => void steps.push("pause"),
    findMembers: async () => void steps.push("sync"),
    warn: () => steps.push("warn"),
    ...options,
  });
  await assert.rejects(
    async () => {
      for await (const { action, node } of watcher.events())
        steps.push(`${action} ${node.modifiedIndex}`);
    },
    ({ message }: Error) => steps.push(message.trim()) > 0,
  );
  return steps.join(", ");
}

test("a watcher starts at the index that it has read, and resumes there after an outage", async () => {
  assert.equal(
    await trace([absent(5), down, down, down, found(9), found(9, 7)]),
    "read, wait 6, pause, quorum, warn, sync, pause, quorum, sync, pause, quorum, wait 6, set 7, wait 8, end",
  );
});

test("a watcher pauses after an empty response", async () => {
  assert.equal(
    await trace([found(5), empty, found(5)]),
    "read, wait 6, pause, quorum, wait 6, end",
  );
});

test("a watcher fails if no member responds at first, or if the index has gone back", async () => {
  assert.match(await trace([down]), /^read, client: etcd cluster is unavailable/);
  assert.match(await trace([found(5), down, found(4)]), /went back from 5 to 4$/);
  assert.match(await trace([found(5), down, found(5)], { afterIndex: 50 }), /wait 51, end$/);
});

test("after the history was cleared, a watcher reports the net change of its key", async () => {
  const cases = [
    [found(5), found(2000, 5), ""],
    [absent(5), absent(2000), ""],
    [found(5), found(2000, 6), "warn, set 6, "],
    [absent(5), found(2000, 6), "warn, set 6, "],
    [found(5), absent(2000), "warn, delete 2000, "],
  ] as const;
  for (const [before, after, change] of cases)
    assert.equal(
      await trace([before, cleared, after]),
      `read, wait 6, read, ${change}wait 2001, end`,
    );
  assert.match(
    await trace([found(5), found(6, 6, "expire"), cleared, absent(2000)]),
    /expire 6, wait 7, read, wait 2001, end$/,
  );
  assert.match(await trace([found(5), cleared, absent(4)]), /read, pause, wait 6, end$/);
});

test("a cleared history stops a recursive watcher, and one that was given an old index", async () => {
  for (const options of [{ isRecursive: true }, { afterIndex: 5 }])
    assert.match(await trace([found(5), cleared], options), /^read, wait 6, Error: {2}401/);
});
