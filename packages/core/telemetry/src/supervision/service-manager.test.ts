import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { DatagramReceiver, FakeTime, temporaryDirectory } from "@kvorum/base/testing";
import { JournalSink } from "../logging/journal-sink.ts";
import { Logger } from "../logging/logger.ts";
import { sendDatagram } from "../unix-datagrams.ts";
import { ServiceManager, type ServiceManagerPorts } from "./service-manager.ts";

const isLinux = process.platform === "linux";
const skip =
  isLinux && spawnSync("python3", ["-V"]).status === 0 ? false : "needs Linux and python3";

async function receive(t: TestContext, path: string): Promise<DatagramReceiver> {
  const receiver = await DatagramReceiver.listen(path);
  t.after(() => receiver.close());
  return receiver;
}

function freshPath(t: TestContext): string {
  const directory = temporaryDirectory(t);
  return join(directory, "socket");
}

test("sendDatagram() sends from this process to path and abstract sockets", {
  skip,
}, async (t) => {
  for (const path of [freshPath(t), `@kvorum-test-${process.pid}`]) {
    const receiver = await receive(t, path);
    assert.equal(sendDatagram(path, "übung"), null);
    assert.deepEqual(await receiver.next(), { pid: process.pid, text: "übung" });
  }
});

test("sendDatagram() reports failures with Go's error messages", {
  skip: isLinux ? false : "",
}, () => {
  assert.equal(
    sendDatagram("/no/socket", "x"),
    "dial unixgram /no/socket: connect: no such file or directory",
  );
  assert.match(sendDatagram(`/${"x".repeat(200)}`, "x")!, /: invalid argument$/);
});

test("JournalSink sends level, package and line", { skip }, async (t) => {
  const path = freshPath(t);
  const receiver = await receive(t, path);
  const missed: string[] = [];
  const otherwise = { write: (line: string) => missed.push(line), flush() {}, close() {} };
  const sink = new JournalSink({ socket: path, otherwise });
  const line = '{"level":"warn","ts":"now","caller":"member/member.ts:7","msg":"a\\nb"}';
  sink.write(`${line}\n`);
  assert.equal(
    (await receiver.next()).text,
    `PRIORITY=4\nSYSLOG_IDENTIFIER=etcd\nPACKAGE=member\nMESSAGE=${line}\n`,
  );
  await receiver.close();
  sink.write("late\n");
  assert.deepEqual(missed, ["late\n"]);
});

/** Creates a ServiceManager that records its datagrams and log lines in `notes`. */
function noted(given: Pick<ServiceManagerPorts, "environment"> & { readonly error?: string }): {
  readonly manager: ServiceManager;
  readonly time: FakeTime;
  readonly notes: string[];
} {
  const notes: string[] = [];
  const time = new FakeTime();
  const sink = {
    write: (line: string) => void notes.push(messageOf(line)),
    flush() {},
    close() {},
  };
  const manager = new ServiceManager({
    environment: given.environment,
    pid: 77,
    timers: time,
    log: Logger.create({ level: "info", format: "json", sinks: [sink], clock: time }),
    send: (path, text) => {
      notes.push(`${path} ${text}`);
      return given.error ?? null;
    },
  });
  return { manager, time, notes };
}

function messageOf(line: string): string {
  const { msg, error } = JSON.parse(line) as { msg: string; error?: string };
  return error === undefined ? msg : `${msg}: ${error}`;
}

test("ServiceManager reports READY and STOPPING, and pings the watchdog at half its interval", () => {
  const { manager, time, notes } = noted({
    environment: { NOTIFY_SOCKET: "/s", WATCHDOG_USEC: "3000000", WATCHDOG_PID: "77" },
  });
  manager.ready();
  time.advance(3000);
  manager.stopping();
  assert.deepEqual(notes, [
    "notifying init daemon",
    "/s READY=1",
    "successfully notified init daemon",
    "/s WATCHDOG=1",
    "/s WATCHDOG=1",
    "/s WATCHDOG=1",
    "/s STOPPING=1",
  ]);
});

test("ServiceManager extends the timeout until startup finishes", () => {
  const { manager, time, notes } = noted({ environment: { NOTIFY_SOCKET: "/s" } });
  manager.extendStart()();
  const end = manager.extendStart();
  time.advance(7000);
  end();
  time.advance(7000);
  assert.deepEqual(notes, Array(2).fill("/s EXTEND_TIMEOUT_USEC=60000000"));
  assert.equal(time.waitingCount, 0);
});

test("ServiceManager reports a missing quorum, and clears the status when ready", () => {
  const { manager, time, notes } = noted({ environment: { NOTIFY_SOCKET: "/s" } });
  const stop = manager.extendStart();
  manager.awaitingQuorum();
  time.advance(3000);
  stop();
  manager.ready();
  assert.deepEqual(
    notes.filter((note) => note.startsWith("/s")),
    ["/s EXTEND_TIMEOUT_USEC=60000000\nSTATUS=Waiting for a quorum", "/s READY=1\nSTATUS="],
  );
});

test("ServiceManager logs like etcd if systemd is absent or the notification fails", () => {
  const alone = noted({ environment: { WATCHDOG_USEC: "3000000", WATCHDOG_PID: "1" } });
  alone.manager.ready();
  alone.manager.stopping();
  assert.deepEqual(alone.notes, ["notifying init daemon", "successfully notified init daemon"]);
  assert.equal(alone.time.waitingCount, 0);
  const lost = noted({ environment: { NOTIFY_SOCKET: "/s" }, error: "gone" });
  lost.manager.ready();
  assert.equal(lost.notes.at(-1), "failed to notify systemd for readiness: gone");
});
