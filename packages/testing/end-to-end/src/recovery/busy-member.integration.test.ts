/** Runs the commands that read or copy a running member's data, under continuous writes and compactions. */

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { Etcd } from "@kvorum/library";
import {
  HANG_LIMIT_MS,
  kvorumServer,
  MemberProcess,
  pause,
  repositoryRoot,
  TemporaryDirectory,
  until,
} from "@kvorum/testkit";

/** More than two pages of the commands that read in pages. */
const KEYS = Array.from({ length: 300 }, (_, i) => `data/${1000 + i}`);

interface Scenario {
  readonly member: MemberProcess;
  readonly etcd: Etcd;
  /** The value that all keys got just before the command, and the revision after those writes. */
  readonly value: string;
  readonly revision: number;
  /** An unused path. */
  readonly path: string;
  /** Runs a command that must succeed, and returns its standard output. */
  readonly run: (line: string, signal?: AbortSignal) => Promise<string>;
}

interface Case {
  /** The command reads one revision in several calls, so compactions must stay below it. */
  readonly needsHistory?: true;
  readonly check: (scenario: Scenario) => Promise<void>;
}

const connect = ({ clientUrl }: MemberProcess) =>
  new Etcd({ endpoints: clientUrl, timeoutMs: HANG_LIMIT_MS });
const occurrences = (text: string, value: string): number => text.split(value).length - 1;

async function countStored(etcd: Etcd, value: string, prefix = "data/"): Promise<number> {
  const { entries } = await etcd.list({ prefix });
  return entries.filter((entry) => entry.value === value).length;
}

/** Starts a member from the data directory at `path`. */
async function checkDirectory({ path, value }: Scenario, hasV2Keys: boolean): Promise<void> {
  const flags = ["--force-new-cluster"];
  await using copy = await MemberProcess.start({
    command: kvorumServer()!,
    dataDirectory: path,
    flags,
  });
  await using etcd = connect(copy);
  assert.equal(await countStored(etcd, value), KEYS.length);
  if (hasV2Keys)
    assert.equal(occurrences(await (await fetch(`${copy.clientUrl}/v2/keys/k`)).text(), value), 1);
}

const printsAllValues =
  (line: string): Case["check"] =>
  async ({ run, value }) =>
    assert.equal(occurrences(await run(line), value), KEYS.length);

const CASES: Record<string, Case> = {
  "etcdctl backup": {
    async check(scenario) {
      const { member, path, run } = scenario;
      await run(`etcdctl backup --with-v3 --data-dir ${member.dataDirectory} --backup-dir ${path}`);
      await checkDirectory(scenario, true);
    },
  },
  "etcdctl snapshot save": {
    async check(scenario) {
      const { path, run } = scenario;
      await run(`etcdctl snapshot save ${path}.db`);
      await run(`etcdutl snapshot restore ${path}.db --data-dir ${path}`);
      await checkDirectory(scenario, false);
    },
  },
  "kvorum backup now, verify and restore": {
    async check(scenario) {
      for (const words of ["now", "verify", `restore --data-dir ${scenario.path}`])
        await scenario.run(`kvorum backup ${words}`);
      await checkDirectory(scenario, true);
    },
  },
  "kvorum backup export": {
    async check(scenario) {
      const { path, run } = scenario;
      await run("kvorum backup now");
      await run(`kvorum backup export ${path}.db`);
      await run(`etcdutl snapshot restore ${path}.db --data-dir ${path}`);
      await checkDirectory(scenario, false);
    },
  },
  "kvorum backup undelete": {
    async check({ etcd, revision, run, value }) {
      await etcd.deleteAll({ prefix: "data/" });
      await run("kvorum backup now");
      await run(`kvorum backup undelete --prefix data/ --revision ${revision} --apply`);
      assert.equal(await countStored(etcd, value), KEYS.length);
    },
  },
  "etcdctl get": { check: printsAllValues("etcdctl get --prefix data/") },
  "kvorum export": { needsHistory: true, check: printsAllValues("kvorum export data/") },
  "kvorum ls": {
    needsHistory: true,
    check: async ({ run }) =>
      assert.equal(
        (await run("kvorum ls data/")).match(/^(data\/)?1\d{3}\b/gm)?.length,
        KEYS.length,
      ),
  },
  "kvorum usage": {
    check: async ({ run }) => assert.match(await run("kvorum usage --depth 1"), /data\/\W+300\b/),
  },
  "kvorum history": {
    needsHistory: true,
    check: async ({ run, value }) =>
      assert.match(await run(`kvorum history ${KEYS.at(-1)} --diff`), new RegExp(value)),
  },
  "kvorum revert": {
    needsHistory: true,
    async check({ etcd, revision, run, value }) {
      await etcd.deleteAll({ prefix: "data/" });
      await run(`kvorum revert data/ --prefix --revision ${revision} --apply`);
      assert.equal(await countStored(etcd, value), KEYS.length);
    },
  },
  "etcdctl make-mirror": {
    needsHistory: true,
    async check({ etcd, member, run, value }) {
      const stop = new AbortController();
      const isCopied = async () => (await countStored(etcd, value, "mirror/")) === KEYS.length;
      await Promise.race([
        run(
          `etcdctl make-mirror --prefix data/ --dest-prefix mirror/ ${member.endpoint}`,
          stop.signal,
        ),
        until(isCopied),
      ]).finally(() => stop.abort());
      assert.ok(await isCopied());
    },
  },
};

test("commands read a member under continuous writes and compactions", async (t) => {
  using directory = TemporaryDirectory.create({ name: "busy-member" });
  const archive = `file://${directory.path}/archive`;
  const flags = [`--backup-url=${archive}`, "--backup-segment-interval=1s"];
  await using member = await MemberProcess.start({ command: kvorumServer()!, flags });
  await using etcd = connect(member);
  const env = {
    PATH: process.env["PATH"],
    ETCDCTL_ENDPOINTS: member.clientUrl,
    ETCDCTL_DIAL_TIMEOUT: "60s",
    ETCDCTL_COMMAND_TIMEOUT: "60s",
    ETCD_BACKUP_URL: archive,
  };
  const run: Scenario["run"] = async (line, signal) => {
    const [program, ...words] = line.split(" ");
    const options = { env, signal, timeout: HANG_LIMIT_MS };
    return (await promisify(execFile)(join(repositoryRoot, "bin", program!), words, options))
      .stdout;
  };
  const write = async () => (await etcd.raw.kv.put({ key: Buffer.from("load") })).header!.revision;
  let compacted = 0;

  for (const [i, [name, { needsHistory, check }]] of Object.entries(CASES).entries()) {
    await t.test(name, async () => {
      const value = `value-${i}-end`;
      await Promise.all(KEYS.map((key) => etcd.put(key, value)));
      assert.ok(
        (await fetch(`${member.clientUrl}/v2/keys/k?value=${value}`, { method: "PUT" })).ok,
      );
      const revision = await write();
      const done = new AbortController();
      const load = async (): Promise<void> => {
        while (!done.signal.aborted) {
          const newest = await write();
          const next = needsHistory ? Math.min(compacted + 1, revision - 10) : newest;
          if (next > compacted) await etcd.raw.kv.compact({ revision: next });
          compacted = next;
          await pause(20);
        }
      };
      const path = join(directory.path, `copy-${i}`);
      await Promise.all([
        load(),
        check({ member, etcd, value, revision, path, run }).finally(() => done.abort()),
      ]);
    });
  }
});
