/** Runs a random workload on Go etcd, and keeps its files with a ledger of every state. */

import { copyFileSync, readdirSync, readFileSync, rmSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { messageOf, SeededRandom } from "@kvorum/base";
import type { etcdserverpb } from "@kvorum/proto";
import { dataLayout } from "@kvorum/storage";
import { MemberProcess, RawClient, type ServerCommand } from "@kvorum/testkit";

export interface GoState {
  readonly keys: { key: string; value: string; mod: number; others: string }[];
  readonly leases: string[];
  readonly users: string[];
  readonly isAuthEnabled: boolean;
}

export interface GoHistory {
  readonly version: string;
  readonly command: ServerCommand;
  readonly directory: string;
  /** The database after half of the workload. */
  readonly old: { readonly path: string; readonly index: number };
  readonly ledger: readonly { index: number; revision: number; state: GoState }[];
  readonly v2: string;
}

const STEPS = 160;
const bytes = (text: string) => Buffer.from(text);
const text = (value: Uint8Array) => Buffer.from(value).toString();
const servesV2 = (version: string) => version < "3.6";

export function startGo(
  { command, version }: Pick<GoHistory, "command" | "version">,
  dataDirectory: string,
): Promise<MemberProcess> {
  const flags = [
    ...["--heartbeat-interval=10", "--election-timeout=100"],
    ...["--snapshot-count=25", "--bcrypt-cost=4"],
    ...(servesV2(version) ? ["--enable-v2"] : []),
  ];
  return MemberProcess.start({ command, dataDirectory, flags });
}

export async function readV2(member: MemberProcess, version: string): Promise<string> {
  if (!servesV2(version)) return "";
  return (await fetch(`${member.clientUrl}/v2/keys/v2?recursive=true&sorted=true`)).text();
}

/** A client that logs in as root if authentication is enabled. */
export async function connect(member: MemberProcess) {
  const client = await RawClient.connect({ port: member.clientPort });
  let token = "";
  const call = <Response>(name: string, request: object = {}) =>
    client.invoke<Response>(name, request, { metadata: token ? [["token", token]] : [] });
  const logIn = async (): Promise<void> => {
    const root = { name: "root", password: "secret" };
    try {
      ({ token } = await client.invoke<{ token: string }>("Auth/Authenticate", root));
    } catch (error) {
      if (!/authentication is not enabled/.test(messageOf(error))) throw error;
    }
  };
  const read = async () => {
    const all = { key: bytes("\0"), rangeEnd: bytes("\0") };
    const { kvs, header } = await call<etcdserverpb.RangeResponse>("KV/Range", all);
    const { leases } = await call<etcdserverpb.LeaseLeasesResponse>("Lease/LeaseLeases");
    const { users } = await call<{ users: string[] }>("Auth/UserList");
    const state: GoState = {
      keys: kvs.map((kv) => ({
        key: text(kv.key),
        value: text(kv.value),
        mod: kv.modRevision,
        others: `${kv.createRevision} ${kv.version} ${kv.lease}`,
      })),
      leases: leases.map(({ ID }) => `${ID}`).sort(),
      users,
      isAuthEnabled: token !== "",
    };
    return { revision: header!.revision, state };
  };
  const lastIndex = async () =>
    Number((await call<etcdserverpb.StatusResponse>("Maintenance/Status")).raftIndex);
  await logIn();
  return { call, lastIndex, logIn, read, [Symbol.dispose]: () => client.close() };
}

type Client = Awaited<ReturnType<typeof connect>>;

function randomRequest(random: SeededRandom, step: number, last: GoHistory["ledger"][number]) {
  const key = () => bytes(`k/${random.below(80)}`);
  const put = () => ({ key: key(), value: bytes(`${step}:`.padEnd(50 + random.below(400), "v")) });
  const { leases, keys } = last.state;
  const lease = leases.length > 0 ? BigInt(random.pick(leases)) : null;
  const kind = random.below(20);
  if (step % 60 === 59)
    return ["KV/Compact", { revision: last.revision - 10, physical: true }] as const;
  if (kind === 0) return ["Auth/UserAdd", { name: `user${step}`, password: "p" }] as const;
  if (kind <= 2) return ["Lease/LeaseGrant", { ID: BigInt(step + 1), TTL: 3600 }] as const;
  if (kind === 3 && lease !== null) return ["Lease/LeaseRevoke", { ID: lease }] as const;
  if (kind <= 6 && lease !== null) return ["KV/Put", { ...put(), lease }] as const;
  if (kind === 7) return ["KV/DeleteRange", { key: key() }] as const;
  if (kind > 13 || keys.length === 0) return ["KV/Put", put()] as const;
  const { key: name, value, mod } = random.pick(keys);
  const compare = random.pick([
    { target: 2, modRevision: BigInt(mod) },
    { target: 2, modRevision: BigInt(mod - 1) },
    { target: 3, value: bytes(value) },
  ]);
  const success = [{ requestPut: put() }, { requestPut: { ...put(), key: bytes(`t/${step}`) } }];
  const failure = [{ requestRange: { key: bytes(name) } }];
  return ["KV/Txn", { compare: [{ key: bytes(name), ...compare }], success, failure }] as const;
}

export async function recordGoHistory(
  release: Pick<GoHistory, "command" | "version">,
  parent: string,
  seed: number,
): Promise<GoHistory> {
  const random = new SeededRandom(seed);
  const directory = join(parent, "original");
  const { bboltFile, walDirectory } = dataLayout(directory);
  const ledger: GoHistory["ledger"][number][] = [];
  await using member = await startGo(release, directory);
  const apply = async (client: Client, name: string, request: object): Promise<void> => {
    // A login and a read of the users add entries too.
    const enabledAt = name === "Auth/AuthEnable" ? (await client.lastIndex()) + 1 : null;
    await client.call(name, request);
    if (enabledAt !== null) await client.logIn();
    const index = enabledAt ?? (await client.lastIndex());
    ledger.push({ ...(await client.read()), index });
  };
  const run = async (from: number, to: number): Promise<void> => {
    using client = await connect(member);
    if (from === 0) ledger.push({ ...(await client.read()), index: 0 });
    for (let step = from; step < to; step++) {
      if (step === 20) {
        await apply(client, "Auth/UserAdd", { name: "root", password: "secret" });
        await apply(client, "Auth/RoleAdd", { name: "root" });
        await apply(client, "Auth/UserGrantRole", { user: "root", role: "root" });
        await apply(client, "Auth/AuthEnable", {});
      }
      if (servesV2(release.version) && step % 9 === 0) {
        const body = new URLSearchParams({ value: `${step}` });
        await (await fetch(`${member.clientUrl}/v2/keys/v2`, { method: "POST", body })).text();
      }
      const [name, request] = randomRequest(random, step, ledger.at(-1)!);
      await apply(client, name, request);
    }
    await apply(client, "KV/Put", { key: bytes("end"), value: bytes(`${to}`) });
  };
  await run(0, STEPS / 2);
  await member.stop();
  const old = { path: join(parent, "old.db"), index: ledger.at(-1)!.index };
  copyFileSync(bboltFile, old.path);
  await member.start();
  await run(STEPS / 2, STEPS);
  const v2 = await readV2(member, release.version);
  await member.kill();
  // Without the preallocated space, the directory is cheap to copy.
  for (const name of readdirSync(walDirectory)) {
    const path = join(walDirectory, name);
    if (name.endsWith(".wal")) truncateSync(path, 1 << 19);
    else rmSync(path);
  }
  if (
    readFileSync(join(walDirectory, readdirSync(walDirectory)[0]!))
      .subarray(-4096)
      .some(Boolean)
  )
    throw new Error("the WAL was cut short");
  return { ...release, directory, old, ledger, v2 };
}
