import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { until } from "@kvorum/base/testing";
import { Mutex } from "@kvorum/library";
import { GrpcStatus, etcdserverpb as pb } from "@kvorum/proto";
import { type Extension, type ExtensionHost, flag } from "@kvorum/server/extension";
import { decide, enableAuth, startTestMember } from "@kvorum/testkit/features";
import { Calls } from "./calls/calls.ts";
import { clientOfCaller, localClient } from "./local-client/local-client.ts";
import { Problem } from "./problems.ts";

function extension(start: (host: ExtensionHost) => void, name = "probe"): Extension {
  return { name, flags: {}, isEnabled: () => true, load: async () => ({ start }) };
}

async function startWithHost(t: TestContext, start: (host: ExtensionHost) => void = () => {}) {
  let host!: ExtensionHost;
  const member = await startTestMember(t, {
    extensions: [
      extension((given) => {
        host = given;
        start(given);
      }),
    ],
  });
  return { ...member, host };
}

const post = (url: string, body: unknown) =>
  fetch(url, { method: "POST", body: JSON.stringify(body) });

const withFlag: Extension = {
  ...extension(() => {}),
  flags: { "probe-interval": flag("Probe", "duration", 1000, "Time between probes.") },
  validate: ({ flags }) => (flags["probe-interval"] === 0 ? "--probe-interval must be >0" : null),
};

test("an extension's flag can be set by argument, environment variable or config file", () => {
  for (const source of [
    { flags: ["--probe-interval", "5s"] },
    { environment: { ETCD_PROBE_INTERVAL: "5s" } },
    { flags: ["--config-file=etcd.yml"], file: "probe-interval: 5s\nbcrypt-cost: 4\n" },
  ]) {
    const { decision, output } = decide({ ...source, extensions: [withFlag] });
    assert.ok(decision.action === "start", output.join(""));
    assert.deepEqual(decision.config.extensionFlags, { "probe-interval": 5000 });
  }
});

test("--help lists an extension's flags, and invalid values prevent startup", () => {
  const run = (argument: string) => {
    const { decision, output } = decide({ flags: [argument], extensions: [withFlag] });
    assert.ok(decision.action === "exit");
    return `${decision.exitCode} ${output.join("")}`;
  };
  assert.match(run("--help"), /^0 .*Probe:\n {2}--probe-interval '1s'\n.*\[ETCD_PROBE_INTERVAL]/s);
  assert.match(run("--probe-interval=soon"), /^2 invalid value "soon" for flag -probe-interval/);
  assert.match(run("--probe-interval=0"), /^1 .*--probe-interval must be >0/s);
});

test("a disabled extension is not loaded", async (t) => {
  const load = t.mock.fn(async () => ({ start() {} }));
  await startTestMember(t, {
    extensions: [{ name: "off", flags: {}, isEnabled: () => false, load }],
  });
  assert.equal(load.mock.callCount(), 0);
});

test("an extension that fails to start aborts startup and stops the other extensions", async (t) => {
  const cleanup = t.mock.fn();
  const broken = extension(() => {
    throw new Error("cannot read policy.yml");
  }, "broken");
  const extensions = [extension((host) => host.onStop(cleanup)), broken];
  await assert.rejects(startTestMember(t, { extensions }), /broken: cannot read policy.yml/);
  assert.equal(cleanup.mock.callCount(), 1);
});

test("the local client runs the library unchanged", async (t) => {
  const { host, etcd } = await startWithHost(t);
  const local = localClient(host, "system");
  const { revision } = await local.put("a", "1");
  assert.equal(await etcd.get("a"), "1");
  await new Mutex(local, "lock").run(() => etcd.put("a", "2"));
  const values: string[] = [];
  for await (const change of local.watch("a", { from: revision })) {
    if (change.type === "put" && values.push(change.value) === 2) break;
  }
  assert.deepEqual(values, ["1", "2"]);
  const large = "x".repeat(1 << 20);
  for (let i = 0; i < 8; i++) await local.put(`large/${i}`, large);
  assert.equal((await local.getAll({ prefix: "large/" })).length, 8);
});

test("the local client is subject to auth unless it acts as the system", async (t) => {
  const { host, etcd } = await startWithHost(t);
  await enableAuth(etcd);
  await localClient(host, "system").put("secret", "1");
  for (const caller of [
    { user: "alice" },
    { kind: "password", name: "alice", password: "secret" } as const,
  ]) {
    const alice = localClient(host, caller);
    await alice.put("alice/a", "1");
    await assert.rejects(alice.get("secret"), /permission denied/);
  }
  const wrong = localClient(host, { kind: "password", name: "alice", password: "wrong" });
  await assert.rejects(wrong.get("alice/a"), /authentication failed/);
});

test("an interceptor sees gRPC, gateway, v2 and local calls, but not nested internal calls", async (t) => {
  const seen: string[] = [];
  const { host, etcd, url } = await startWithHost(t, ({ intercept }) =>
    intercept(({ api, method }) => ({
      finished: ({ status, httpStatus = "" }) =>
        void seen.push(`${api} ${method} ${status} ${httpStatus}`.trim()),
    })),
  );
  await etcd.put("a", "1");
  await post(`${url}/v3/lock/lock`, { name: btoa("lock") });
  await post(`${url}/v3/kv/put`, {});
  await fetch(`${url}/v2/keys/a?value=1`, { method: "PUT" });
  await localClient(host, "system").get("a");
  assert.deepEqual(seen, [
    "grpc /etcdserverpb.KV/Put 0",
    "gateway /v3lockpb.Lock/Lock 0",
    "gateway /etcdserverpb.KV/Put 3",
    "v2 PUT /v2/keys/a 0 201",
    "probe /etcdserverpb.KV/Range 0",
  ]);
});

test("an observer receives the user, both messages and the phases of the proposal", async (t) => {
  const events: unknown[] = [];
  const { host, etcd } = await startWithHost(t, ({ intercept }) =>
    intercept(
      (request) => {
        if (!request.method.endsWith("/Put")) return undefined;
        events.push(request.principal()?.user);
        return {
          received: (message) =>
            events.push(Buffer.from(pb.decodePutRequest(message).key).toString()),
          proposalSettled: ({ phases, error }) => events.push([phases !== null, error]),
          sent: (head) => events.push(Number(pb.decodePutResponse(head).header?.revision)),
        };
      },
      { needsPhases: true },
    ),
  );
  await enableAuth(etcd);
  const { revision } = await localClient(host, { user: "alice" }).put("alice/a", "1");
  assert.deepEqual(events, ["alice", "alice/a", [true, null], revision]);
});

test("a rejected request has no effect", async (t) => {
  const { etcd, url } = await startWithHost(t, ({ intercept }) =>
    intercept((request) => {
      if (/Put$|^PUT/.test(request.method))
        request.reject(GrpcStatus.PermissionDenied, "read-only");
      return undefined;
    }),
  );
  await assert.rejects(etcd.put("a", "1"), /read-only/);
  assert.equal((await fetch(`${url}/v2/keys/a?value=1`, { method: "PUT" })).status, 403);
  assert.equal(await etcd.get("a"), null);
  assert.equal((await fetch(`${url}/v2/keys/a`)).status, 404);
});

test("failures in routes, interceptors, timers and tasks are counted and are not fatal", async (t) => {
  const fail = (): never => {
    throw new Error("bug");
  };
  let attempts = 0;
  const { etcd, url, output } = await startWithHost(t, (host) => {
    host.serveHttp("/broken", async () => fail());
    host.intercept(fail);
    host.timers.soon(fail);
    host.run("flaky", async () => (++attempts < 3 ? fail() : undefined));
  });
  assert.equal((await fetch(`${url}/broken`)).status, 500);
  await etcd.put("a", "1");
  await until(() => attempts === 3);
  const metrics = await (await fetch(`${url}/metrics`)).text();
  assert.match(metrics, /^kvorum_extension_failures_total\{extension="probe"\} 5$/m);
  assert.match(output.join(""), /"extension failed".*"error":"bug"/);
});

test("shutdown cancels tasks, then runs cleanup, before the member stops", async (t) => {
  const events: string[] = [];
  const { server, output } = await startWithHost(t, (host) => {
    host.run("watch", async () => {
      try {
        events.push("started");
        for await (const _change of localClient(host, "system").watch("a"));
      } finally {
        events.push("task finished");
      }
    });
    host.onStop(() => void events.push(`cleanup, leader: ${host.replica.status().leaderId > 0n}`));
  });
  await until(() => events.length > 0);
  await server.stop();
  assert.deepEqual(events, ["started", "task finished", "cleanup, leader: true"]);
  assert.doesNotMatch(output.join(""), /extension (failed|did not stop)/);
});

test("a time-sliced job returns its result or rejects with its error", async (t) => {
  const { host } = await startWithHost(t);
  function* count(limit: number, error?: Error) {
    let steps = 0;
    for (; steps < limit; steps++) yield;
    if (error) throw error;
    return steps;
  }
  assert.equal(await host.runSliced(count(1000)), 1000);
  await assert.rejects(host.runSliced(count(3, new Error("bug"))), /bug/);
});

test("onApplied reports each entry in order, and a failing listener does not stop the member", async (t) => {
  const seen: { index: number; revision: number | undefined }[] = [];
  const { etcd, host } = await startWithHost(t, (given) => {
    given.onApplied(() => assert.fail("a bug in the listener"));
    given.onApplied(({ Index }, { response }) =>
      seen.push({ index: Index, revision: response?.revision }),
    );
  });
  await etcd.put("a", "1");
  assert.deepEqual(seen.at(-1), { index: host.replica.applied.index, revision: 2 });
  assert.ok(seen.every(({ index }, position) => index === position + 1));
});

test("exportSnapshot returns the applied state with the v2 store", async (t) => {
  const { etcd, host } = await startWithHost(t);
  await etcd.put("a", "1");
  const snapshot = await host.replica.exportSnapshot(host.stopping);
  snapshot.close();
  assert.equal(snapshot.index, host.replica.applied.index);
  assert.ok(snapshot.keyspace !== null && snapshot.keyspace.index > 0);
});

test("an admin call exchanges JSON, reports errors and requires the root role", async (t) => {
  const { etcd, host } = await startWithHost(t, (given) =>
    given.serveAdminCall("/kvorum.Probe/Echo", (request) => {
      if (request === null) throw new Error("nothing to echo");
      return { request };
    }),
  );
  const method = {
    path: "/kvorum.Probe/Echo",
    kind: "write",
    encode: ({ json }: { json?: string | undefined }) => Buffer.from(json ?? ""),
    decode: (bytes: Uint8Array) => Buffer.from(bytes).toString(),
  } as const;
  const echo = (client: typeof etcd, json: string) => client.client.unary(method, { json });
  assert.equal(await echo(etcd, "[1]"), '{"request":[1]}');
  await assert.rejects(echo(etcd, "null"), { description: "nothing to echo" });
  await assert.rejects(echo(etcd, "{"), { status: GrpcStatus.FailedPrecondition });
  await enableAuth(etcd);
  await assert.rejects(echo(etcd, "1"), { code: "UserEmpty" });
  const system = localClient(host, "system");
  t.after(() => system.close());
  assert.equal(await echo(system, "1"), '{"request":1}');
});

test("a local client is closed at shutdown, or when its request is canceled", async (t) => {
  const { host } = await startWithHost(t);
  const stop = new AbortController();
  const stoppable = { ...host, stopping: stop.signal };
  const [canceled, running] = [0, 1].map(() => new Calls(stoppable, { identity: "system" }));
  const clients = [
    clientOfCaller(canceled!),
    clientOfCaller(running!),
    localClient(stoppable, "system"),
  ];
  const closed = () => clients.map(({ client }) => client.closing.aborted);
  canceled!.cancel(new Problem("Canceled"));
  assert.deepEqual(closed(), [true, false, false]);
  await assert.rejects(clientOfCaller(canceled!).get("a"), /closing/);
  stop.abort();
  assert.deepEqual(closed(), [true, true, true]);
  await assert.rejects(localClient(stoppable, "system").get("a"), /closing/);
});
