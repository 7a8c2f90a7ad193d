import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { request } from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { freePorts, repositoryRoot, ServerChild, until } from "@kvorum/testkit";
import { Workspace } from "./testing/workspace.ts";

const ETCD = join(repositoryRoot, "bin/etcd");
const IGNORED = /^400 CommonName of client/;

test("a new cluster's gateway accepts a certificate, and audits its rejection of a browser or a proxy", async () => {
  using space = new Workspace(Date.now());
  await space.init("--local", "a", "--set", "audit-log-path=audit.log");
  await space.cert("issue", "app");
  const ports = await freePorts(3);
  const config = space
    .read("a/etcd.conf.yml")
    .replace(/:(123\d\d)/g, (_, port) => `:${ports[port - 12_379]}`);
  writeFileSync(space.path("a/etcd.conf.yml"), config);
  const send = async (
    headers = {},
    { user = "admin/root", path = "kv/put", method = "POST" } = {},
  ) => {
    const tls = {
      ca: space.read("a/ca.crt"),
      cert: space.read(`${user}.crt`),
      key: space.read(`${user}.key`),
    };
    const options = { ...tls, method, agent: false, headers: { accept: "*/*", ...headers } };
    const call = request(`https://127.0.0.1:${ports[0]}/v3/${path}`, options);
    call.end(method === "POST" ? '{"key":"aw==","name":"bA=="}' : "");
    const [response] = await Promise.race([once(call, "response"), once(call, "upgrade")]);
    return `${response.statusCode} ${await text(response)}`;
  };
  const member = new ServerChild(space.outside("log"));
  member.start([ETCD, "--config-file", space.path("a/etcd.conf.yml")]);
  try {
    await until(async () => (await send().catch(String)).startsWith("200"));
    assert.match(await send({}, { path: "lock/lock" }), /^200/);
    assert.match(await send({}, { user: "clients/app/app" }), /^403 .*permission denied/);
    for (const name of ["authorization", "grpc-metadata-token"])
      for (const token of ["wrong.1", ""]) assert.match(await send({ [name]: token }), /^401/);
    for (const name of ["origin", "sec-fetch-site", "forwarded", "x-forwarded-for"])
      for (const value of ["x", ""]) assert.match(await send({ [name]: value }), IGNORED, name);
    const webSocket = {
      connection: "upgrade",
      upgrade: "websocket",
      "sec-websocket-version": "13",
      "sec-websocket-key": Buffer.alloc(16).toString("base64"),
    };
    assert.match(await send(webSocket, { path: "watch", method: "GET" }), IGNORED);
    // A response waits for its record for at most a second.
    const rejections = () => space.read("a/audit.log").match(/.*"http_status":400.*\n/g) ?? [];
    await until(() => rejections().length === 9);
    for (const line of rejections())
      assert.partialDeepStrictEqual(JSON.parse(line), {
        user: "root",
        api: "gateway",
        denied: true,
      });
    await until(() => member.output.includes("gateway rejected a client certificate"));
  } finally {
    await member.kill();
  }
});
