import assert from "node:assert/strict";
import { renameSync, rmSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { goServer, MemberProcess, messageOf, skipWithout, until } from "@kvorum/testkit";
import { runKvorum } from "@kvorum/testkit/features";
import { ApiServer } from "../chart/api-server.ts";

const skip = skipWithout("etcd-3.6", "kube-apiserver");

test("kube-apiserver continues on a repaired directory of Go etcd", { skip }, async () => {
  await using member = await MemberProcess.start({ command: goServer("3.6")! });
  await using server = await ApiServer.start(member.clientUrl);
  const path = "/api/v1/namespaces/kube-system/configmaps";
  const object = { metadata: { name: "kept" }, data: { a: "1" } };
  const stored = JSON.parse(await server.send("POST", path, object));
  await member.kill();
  const data = member.dataDirectory;
  truncateSync(join(data, "member/snap/db"));
  const out = join(data, "repaired");
  const flags = ["--apply", "--out", out, "--target-version", "3.6"];
  const { stdout, stderr } = await runKvorum(["repair", "--data-dir", data, ...flags]);
  assert.match(stdout + stderr, /No known write/);
  rmSync(join(data, "member"), { recursive: true });
  renameSync(join(out, "member"), join(data, "member"));
  await member.start();

  // The server responds with 429 while it reloads its watch cache from the raised revision.
  const send = async (...request: Parameters<ApiServer["send"]>): Promise<string> => {
    let body = "";
    await until(async () => {
      body = await server.send(...request).catch((error) => {
        if (!messageOf(error).includes(": 429 ")) throw error;
        return "";
      });
      return body !== "";
    });
    return body;
  };
  // The update succeeds only if the object still has its resourceVersion.
  const { metadata } = JSON.parse(
    await send("PUT", `${path}/kept`, { ...stored, data: { a: "2" } }),
  );
  assert.equal(metadata.uid, stored.metadata.uid);
  assert.ok(Number(metadata.resourceVersion) > 1e9);
  assert.match(await send("GET", path), /"a":"2"/);
});
