import assert from "node:assert/strict";
import { readFileSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { type ClusterMember, clusterPrograms, skipWithout, withCluster } from "@kvorum/testkit";
import { runKvorum } from "@kvorum/testkit/features";
import { ApiServer } from "../chart/api-server.ts";
import { corrupt, filesIn, put, readAll, repair, restart, storeOf, walOf } from "./damage.ts";
import { eventually } from "./drill.ts";

const withMember = (body: (member: ClusterMember) => Promise<void>) =>
  withCluster({ programs: clusterPrograms(["kvorum"]), flags: ["--enable-v2"] }, ({ members }) =>
    body(members[0]!),
  );

test("a restored member's lost store is rebuilt from its backup and log, never from the log alone", () =>
  withMember(async (member) => {
    const { dataDirectory, peerUrl, clientUrl } = member;
    const backUp = async (archive: string, key: string) => {
      await member.stop();
      member.flags = [`--backup-url=file://${dataDirectory}.${archive}`];
      await restart(member);
      await put(member, key, "");
      await eventually(
        "a backup",
        async () => (await runKvorum(["backup", "now", "--endpoints", clientUrl])).exit === 0,
      );
      await member.stop();
      member.flags = [];
      return `--from=${dataDirectory}.${archive}`;
    };
    const foreign = await backUp("first", "a");
    rmSync(dataDirectory, { recursive: true });
    const target = [
      "--name=m1",
      `--initial-cluster=m1=${peerUrl}`,
      `--initial-advertise-peer-urls=${peerUrl}`,
    ];
    await runKvorum(["backup", "restore", foreign, "--data-dir", dataDirectory, ...target]);
    const from = await backUp("second", "b");
    await restart(member);
    await put(member, "c", "");
    assert.match(
      (await runKvorum(["repair", "--data-dir", dataDirectory])).stderr,
      /stop it first/,
    );
    await member.kill();
    rmSync(storeOf(member));

    assert.equal((await repair(member)).plan?.kind, "none");
    assert.match((await repair(member, foreign)).stderr, /no backup of cluster/);
    assert.match((await repair(member, "--out", dataDirectory)).stderr, /not an empty directory/);
    assert.equal((await repair(member, from)).plan?.kind, "backup");
    await restart(member);
    assert.deepEqual([...(await readAll(member)).keys()], ["a", "b", "c"]);
  }));

test("keeping the readable records needs a flag, and so does turning authentication off", () =>
  withMember(async (member) => {
    const v2 = `${member.clientUrl}/v2/keys/folder/file`;
    await fetch(`${v2}?value=kept`, { method: "PUT" });
    const client = await member.control();
    await client.invoke("Auth/UserAdd", { name: "root", password: "secret" });
    await client.invoke("Auth/UserGrantRole", { user: "root", role: "root" });
    await put(member, "key", "value");
    await client.invoke("Auth/AuthEnable", {});
    const damage = async (...texts: string[]) => {
      await member.stop();
      rmSync(walOf(member), { recursive: true });
      for (const text of texts) corrupt(storeOf(member), text);
    };

    // The previous commit of the store may precede AuthEnable, and must not be used unasked.
    await damage("authEnabled", "/folder\x08");
    assert.equal((await repair(member)).plan?.kind, "none");
    assert.match(
      `${(await repair(member, "--keep-readable")).plan?.losses}`,
      /Authentication is turned on/,
    );
    member.launch();
    await member.listening();
    await assert.rejects(readAll(member), /user name is empty/);

    await damage("root");
    assert.match((await repair(member, "--keep-readable")).stderr, /--disable-auth/);
    assert.match(
      `${(await repair(member, "--keep-readable", "--disable-auth")).plan?.losses}`,
      /TURNED OFF/,
    );
    await restart(member);
    assert.equal((await readAll(member)).get("key"), "value");
    assert.match(await (await fetch(v2)).text(), /kept/);
  }));

test("losing the write that enabled authentication needs a flag, whichever file shows it", () =>
  withMember(async (member) => {
    const client = await member.control();
    await put(member, "before-root", "a-value");
    await client.invoke("Auth/UserAdd", { name: "root", password: "secret" });
    await client.invoke("Auth/UserGrantRole", { user: "root", role: "root" });
    await put(member, "after-root", "");
    await client.invoke("Auth/AuthEnable", {});
    await member.stop();
    corrupt(storeOf(member), "a-value");
    const segment = filesIn(walOf(member)).find((file) => file.endsWith(".wal"))!;
    const [log, store] = [readFileSync(segment), readFileSync(storeOf(member))];
    const corruptAt = (key: string, isTailLost: boolean) =>
      Buffer.from(log).fill(1, log.indexOf(key), log.indexOf(key) + (isTailLost ? 4096 : 1));
    for (const [sign, damagedLog, damagedStore] of [
      ["the store", corruptAt("before-root", true), store],
      ["a later entry", corruptAt("before-root", false), ""],
      ["the root user", corruptAt("after-root", true), ""],
    ] as const) {
      writeFileSync(segment, damagedLog);
      writeFileSync(storeOf(member), damagedStore);
      assert.match((await repair(member, "--others-lost")).stderr, /pass --disable-auth/, sign);
    }
    await repair(member, "--others-lost", "--disable-auth");
    await restart(member);
    assert.deepEqual([...(await readAll(member)).keys()], ["before-root"]);
  }));

test(
  "kube-apiserver continues after a repair that loses writes",
  { skip: skipWithout("kube-apiserver") },
  () =>
    withMember(async (member) => {
      const path = "/api/v1/namespaces/default/configmaps";
      await using kubernetes = await ApiServer.start(member.clientUrl);
      const create = (name: string, expected: string) =>
        eventually(`${expected} in the watch cache`, async () => {
          // A retry fails if the object exists.
          await kubernetes.send("POST", path, { metadata: { name } }).catch(() => {});
          const list = await kubernetes.send("GET", `${path}?resourceVersion=0`).catch(() => "");
          return (
            list
              .match(/map-\w+/g)
              ?.sort()
              .join() === expected
          );
        });
      await create("map-kept", "map-kept");
      await create("map-lost", "map-kept,map-lost");
      await member.kill();
      truncateSync(storeOf(member), 0);
      corrupt(filesIn(walOf(member)).find((file) => file.endsWith(".wal"))!, "map-lost");
      assert.match(`${(await repair(member, "--others-lost")).plan?.losses}`, /writes after index/);
      await restart(member);
      await create("map-new", "map-kept,map-new");
    }),
);
