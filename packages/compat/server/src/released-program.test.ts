/**
 * Backward-compatibility test, written against the first release. It uses every function, class and
 * type that `@kvorum/client` and `@kvorum/server` exported in that release. It must compile and run
 * unchanged. If an export is removed, restore the export instead of updating this file.
 */

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import * as client from "@kvorum/client";
import {
  acquireLock,
  addressText,
  type CallOptions,
  Client,
  ClientError,
  type ClientOptions,
  campaign,
  type Endpoint,
  grpcConnector,
  type HeldLock,
  keepAliveOnce,
  kv,
  type Leadership,
  LeaseSession,
  lease,
  observeLeaders,
  parseEndpoint,
  type Watch,
  WatchConnection,
} from "@kvorum/client";
import * as server from "@kvorum/server";
import {
  decideStart,
  Logger,
  type RunningServer,
  type ServerConfig,
  type StartDecision,
  StartRefused,
  startServer,
} from "@kvorum/server";
import type {
  Founding,
  Member,
  MemberEnvironment,
  MemberEvents,
  MemberSettings,
  PasswordAlgorithm,
  ServerMetrics,
  ServiceOptions,
  Services,
} from "@kvorum/server/member";
import * as member from "@kvorum/server/member";

const clock = { monotonicMs: () => performance.now(), wallMs: () => Date.now() };
const sink = { write: () => {}, flush: () => {}, close: () => {} };
const text = (value: string): Uint8Array => new TextEncoder().encode(value);

function configOf(dataDir: string): ServerConfig {
  const decision: StartDecision = decideStart({
    argv: [
      ...["etcd", `--data-dir=${dataDir}`, "--listen-client-urls=http://127.0.0.1:0"],
      ...["--advertise-client-urls=http://127.0.0.1:0", "--listen-peer-urls=http://127.0.0.1:0"],
    ],
    environment: {},
    platform: { operatingSystem: "linux", goArchitecture: "amd64", nodeVersion: process.version },
    clock,
    timers: { after: () => ({ cancel: () => {} }), soon: () => ({ cancel: () => {} }) },
    readFile: () => new Uint8Array(0),
    writeStdout: () => {},
    writeStderr: () => {},
    defaultHost: () => null,
    sink,
  });
  assert.ok(decision.action === "start");
  return decision.config;
}

test("an application written for the first release can embed and use a server", async () => {
  const dataDir = mkdtempSync(join(tmpdir(), "kvorum-released-"));
  const logger = Logger.create({ level: "fatal", format: "json", sinks: [sink], clock });
  let running: RunningServer | null = null;
  try {
    running = await startServer(configOf(join(dataDir, "data")), logger);
    const embedded: Member = running.member;
    assert.deepEqual(
      [embedded.isLeader, embedded.hasLeader, embedded.isLearner],
      [true, true, false],
    );
    assert.equal(embedded.status().leaderId, embedded.id);
    assert.equal(embedded.members()[0]?.ID, embedded.id);
    assert.equal(embedded.versions.server, member.SERVER_VERSION);
    assert.equal(embedded.canReadNow, true);

    const endpoint: Endpoint = parseEndpoint(`127.0.0.1:${running.clientPorts[0]}`);
    const options: ClientOptions = {
      endpoints: [addressText(endpoint)],
      connect: grpcConnector({ tls: null }),
    };
    using user = new Client(options);
    const within: CallOptions = { timeoutMs: 10_000 };
    await user.unary(kv.put, { key: text("a"), value: text("1") }, within);
    assert.equal(embedded.store.revision, 2);

    const watches = new WatchConnection(user, { requireLeader: true });
    const watch: Watch = watches.watch({ key: text("a"), startRevision: 2 });
    for await (const { events } of watch) {
      assert.equal(events.length, 1);
      break;
    }
    const { ID } = await user.unary(lease.grant, { TTL: 60 }, within);
    assert.equal((await keepAliveOnce(user, ID)).TTL, 60);
    await user.unary(kv.put, { key: text("b"), value: text("2"), lease: ID }, within);
    const held = await embedded.leases.timeToLive({ id: ID, keys: true }, () => true);
    const keys: readonly Uint8Array[] = held.keys;
    assert.deepEqual(keys.map(String), [String(text("b"))]);

    const session = await LeaseSession.open(user, { ttlSeconds: 30 });
    const lock: HeldLock = await acquireLock(session, text("lock"));
    await lock.unlock();
    const leadership: Leadership = await campaign(session, text("election"), { value: text("me") });
    for await (const leader of observeLeaders(user, text("election"))) {
      assert.deepEqual(leader.kv.value, text("me"));
      break;
    }
    await leadership.resign();
    await session.close();
    await assert.rejects(user.unary(kv.compact, { revision: 10_000 }, within), ClientError);
  } finally {
    await running?.stop();
    rmSync(dataDir, { recursive: true });
  }
});

test("every value that the first release exported is still exported", () => {
  const released: readonly (readonly [{ readonly [name: string]: unknown }, string])[] = [
    [
      client,
      `CallFailure Client campaign observeLeaders addressText EndpointError parseEndpoint usesTls
      ClientError statusText grpcConnector keepAlive keepAliveOnce LeaseSession
      DEFAULT_DIAL_TIMEOUT_MS DEFAULT_MAX_REQUEST_BYTES DEFAULT_MAX_RESPONSE_BYTES
      MIN_KEEPALIVE_TIME_MS acquireLock auth cluster kv lease maintenance watchMethod
      WatchConnection`,
    ],
    [server, "decideStart Logger StartRefused startServer"],
    [
      member,
      `Passwords SignedTokens newFounding Logger createServerMetrics MetricsRegistry createServices
      OutdatedRelease Member MemberRemoved SERVER_VERSION peerServices`,
    ],
  ];
  for (const [module, names] of released) {
    for (const name of names.split(/\s+/)) assert.notEqual(module[name], undefined, name);
  }
  assert.equal(new StartRefused("x").exitCode, 1);
});

/** A compile-time check that the released types still exist. */
export type ReleasedTypes = [
  ...[Founding, MemberEvents, MemberSettings, MemberEnvironment, PasswordAlgorithm],
  ...[ServerMetrics, ServiceOptions, Services],
  ...[client.CallMetadata, client.Channel, client.ChannelStream, client.Connect],
  ...[client.ClientStream<unknown, unknown>, client.Credentials, client.FailedAttempt],
  ...[client.StreamOptions, client.ObservedLeader, client.ClientErrorCode],
  ...[client.ConnectorOptions, client.TlsOptions, client.KeepAliveResponse],
  ...[client.Method<unknown, unknown>, client.WatchRequest, client.WatchResponse],
  ...[member.FoundingMember, member.MemberDirectories],
];
