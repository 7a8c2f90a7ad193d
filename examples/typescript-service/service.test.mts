import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { test } from "node:test";
import { Election, type Etcd } from "kvorum";
import { startEtcd } from "kvorum/testing";
import { type Config, runService } from "./service.mts";

function start(etcd: Etcd, name: string) {
  const controller = new AbortController();
  const logs = new EventEmitter();
  const done = runService(etcd, {
    name,
    signal: controller.signal,
    log: (line) => logs.emit("line", line),
  });
  function stop() {
    controller.abort();
    return done;
  }
  return { logs, stop, [Symbol.asyncDispose]: stop };
}

async function nextReport(etcd: Etcd, expected: string): Promise<void> {
  for await (const change of etcd.watch("reporter/report"))
    if (change.type === "put" && change.value === expected) return;
}

test("the leader reloads its configuration, and hands over when it stops", {
  timeout: 60_000,
}, async () => {
  await using server = await startEtcd();
  const etcd = server.client();
  await using first = start(server.client(), "a");
  await nextReport(etcd, "hello from a");
  await using second = start(server.client(), "b");

  await etcd.json<Config>().put("reporter/config", { message: "hi", intervalMs: 10 });
  await nextReport(etcd, "hi from a");
  await first.stop();
  await nextReport(etcd, "hi from b");

  await etcd.put("reporter/config", '{"message":7}');
  assert.match(String(await once(second.logs, "line")), /ignoring the new configuration/);
  await nextReport(etcd, "hi from b");

  await second.stop();
  assert.equal(await new Election(etcd, "reporter/leader").leader(), null);
});
