import assert from "node:assert/strict";
import { test } from "node:test";
import { basic, enableAuth, startWithApi } from "@kvorum/testkit/features";

async function putV2(url: string, path: string, body: string): Promise<void> {
  const headers = { "Content-Type": "application/x-www-form-urlencoded" };
  const response = await fetch(`${url}/v2/${path}`, { method: "PUT", headers, body });
  assert.ok(response.ok, await response.text());
}

test("v2 directories are listed in pages, without hidden keys", async (t) => {
  const { api, url } = await startWithApi(t);
  assert.deepEqual((await api.send("GET /v2-keys")).json.children, []);
  for (const name of ["c", "a", "_hidden", "b/x"])
    await putV2(url, `keys/d/${name}`, "value=%FF&ttl=600");
  const names = async (query: string) => {
    const { children, more } = (await api.send(`GET /v2-keys?key=/d&${query}`)).json;
    return [children.map(({ key }: { key: string }) => key), more];
  };
  assert.deepEqual(await names("limit=2"), [["/d/a", "/d/b"], true]);
  assert.deepEqual(await names("after=b"), [["/d/c"], false]);
  const { node } = (await api.send("GET /v2-keys?key=/d/a")).json;
  assert.equal(node.valueBase64, "/w==");
  assert.ok(node.ttl > 0 && node.ttl <= 601);
  assert.equal((await api.send("GET /v2-keys?key=/d/a/below")).status, 404);
  // The members are stored in the same tree, under /0.
  assert.equal((await api.send("GET /v2-keys?key=/../0")).status, 404);
});

test("v2 keys need the root role", async (t) => {
  const { api, etcd } = await startWithApi(t);
  await enableAuth(etcd);
  assert.equal((await api.send("GET /v2-keys", { headers: basic("alice", "secret") })).status, 403);
  assert.equal((await api.send("GET /v2-keys", { headers: basic("root", "pw") })).status, 200);
});

test("v2 keys are not served if the v2 API is off or has its own users", async (t) => {
  const disabled = await startWithApi(t, { flags: ["--enable-v2=false"] });
  assert.equal((await disabled.api.send("GET /v2-keys")).status, 403);
  const { api, url } = await startWithApi(t);
  await putV2(url, "auth/users/root", '{"user":"root","password":"pw"}');
  await putV2(url, "auth/enable", "");
  assert.equal((await api.send("GET /v2-keys")).status, 403);
});
