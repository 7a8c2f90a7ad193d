import assert from "node:assert/strict";
import { once } from "node:events";
import { rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { DirectoryDestination, manifestName } from "@kvorum/archive";
import { SeededRandom } from "@kvorum/base";
import { unreferencedTimers } from "@kvorum/base/system";
import { dataLayout, LmdbBackend } from "@kvorum/storage";
import { kvorumServer, MemberProcess, TemporaryDirectory } from "@kvorum/testkit";
import { runKvorum } from "@kvorum/testkit/features";
import { randomHistory } from "../testing/history.ts";
import { writeChain, writeMember } from "../testing/member-files.ts";

test("repair rejects a cluster version that startup rejects", async () => {
  await using member = await MemberProcess.start({ command: kvorumServer()! });
  await member.stop();
  const directory = join(member.dataDirectory, "member/snap");
  const backend = LmdbBackend.open({
    directory,
    timers: unreferencedTimers,
    onFailure: assert.ifError,
  });
  backend.put("cluster", Buffer.from("clusterVersion"), Buffer.from("3.99.0"));
  await promisify(backend.flush.bind(backend))();
  await backend.close();
  const { exit, stderr } = await runKvorum(["repair", "--data-dir", member.dataDirectory]);
  assert.match(stderr, /cluster version is 3\.99\.0/);
  assert.equal(exit, 1);
});

test("repair reports a database of Go etcd next to the store", async () => {
  await using member = await MemberProcess.start({ command: kvorumServer()! });
  await member.stop();
  writeFileSync(join(member.dataDirectory, "member/snap/db"), "");
  const { exit, stderr } = await runKvorum(["repair", "--data-dir", member.dataDirectory]);
  assert.match(stderr, /the Go etcd database.*to continue with the newer one: mv /);
  assert.equal(exit, 1);

  rmSync(join(member.dataDirectory, "member/snap/kvorum.mdb"));
  const recovery = await runKvorum(["recover", "--data-dir", member.dataDirectory]);
  assert.match(recovery.stderr, /db is empty.*run: kvorum repair/s);
});

test("an encrypted archive that the repair does not need requires no private key", async () => {
  using directory = TemporaryDirectory.create({ name: "repair" });
  const [layout, archive] = [
    dataLayout(join(directory.path, "m")),
    join(directory.path, "archive"),
  ];
  const random = new SeededRandom(1);
  const history = randomHistory(random, ["http://127.0.0.1:1"]);
  const recipient = "age15cct6e443s7gfwrfvcvlkz8w96w8gun6gugl370etamke5t9eq7smzdm68";
  await writeChain(random, history, archive, [recipient]);
  await writeChain(random, randomHistory(random, ["http://127.0.0.1:1"]), archive, [recipient]);
  const member = { memberId: history.memberIds[0]!, lastIndex: history.entries.length };
  await writeMember(random, history, layout, member);
  writeFileSync(join(layout.snapDirectory, "kvorum.recovery"), "corrupt");
  const { exit, stdout, stderr } = await runKvorum([
    "repair",
    "--data-dir",
    layout.path,
    "--from",
    archive,
  ]);
  assert.equal(exit, 0, stderr);
  assert.match(stdout, /Keep the store/);
});

test("repair does not ignore a backup that is newer but unreadable", async (t) => {
  const directory = TemporaryDirectory.create({ name: "repair" });
  t.after(() => directory.remove());
  const layout = dataLayout(join(directory.path, "data"), null);
  const [path, credentials] = [
    join(directory.path, "archive"),
    join(directory.path, "credentials"),
  ];
  const random = new SeededRandom(1);
  const history = randomHistory(random, ["http://127.0.0.1:1"]);
  await writeChain(random, history, path, []);
  await writeMember(random, history, layout, {
    memberId: history.memberIds[0]!,
    lastIndex: history.entries.length,
  });
  rmSync(layout.lmdbFile);
  writeFileSync(credentials, "[default]\naws_access_key_id=a\naws_secret_access_key=b\n");
  const files = new DirectoryDestination({ url: "", path });
  const denied = { name: manifestName("20300101T000000Z-00000001", 1e6), sizeBytes: 1 };
  const rows = [...(await files.list()), denied].map(
    ({ name, sizeBytes }) => `<Contents><Key>${name}</Key><Size>${sizeBytes}</Size></Contents>`,
  );
  const server = createServer(({ url = "" }, response) => {
    if (url.includes("?")) response.end(`<ListBucketResult>${rows.join("")}</ListBucketResult>`);
    else
      void files
        .read(url.slice("/bucket/".length), 0, 1e9)
        .then((bytes) => response.writeHead(bytes ? 200 : 403).end(bytes));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const { exit, stderr } = await runKvorum([
    "repair",
    `--data-dir=${layout.path}`,
    "--from=s3://bucket",
    `--backup-s3-endpoint=http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    `--backup-s3-credentials-file=${credentials}`,
  ]);
  assert.match(stderr, new RegExp(`${denied.name} is unreadable`));
  assert.equal(exit, 1);
});
