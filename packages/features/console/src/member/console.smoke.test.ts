import assert from "node:assert/strict";
import { test } from "node:test";
import { decide, startTestMember } from "@kvorum/testkit/features";

test("the console's page has a strict policy and a fresh nonce", async (t) => {
  const { url } = await startTestMember(t);
  const nonces = new Set<string>();
  for (const path of ["/console", "/console/", "/console/keys?key=a"]) {
    const response = await fetch(url + path);
    const policy = response.headers.get("content-security-policy")!;
    assert.match(policy, /^default-src 'none'; script-src 'self';.*frame-ancestors 'none'/);
    assert.equal(response.headers.get("cache-control"), "no-store");
    assert.equal(response.headers.get("access-control-allow-origin"), null);
    const nonce = /'nonce-(.+?)'/.exec(policy)![1]!;
    assert.ok((await response.text()).includes(`nonce="${nonce}"`));
    nonces.add(nonce);
  }
  assert.equal(nonces.size, 3);
});

test("the console's assets are immutable, and compressed if the client accepts it", async (t) => {
  const { url } = await startTestMember(t);
  const page = await (await fetch(`${url}/console/`)).text();
  const script = `${url}/console/${/src="(.+?)"/.exec(page)![1]}`;
  const bodies = new Set<string>();
  for (const [accepted, used] of [
    ["br, gzip;q=0.5", "gzip"],
    ["identity", null],
    ["gzip;q=0", null],
  ]) {
    const response = await fetch(script, { headers: { "Accept-Encoding": accepted! } });
    assert.equal(response.headers.get("content-encoding"), used);
    assert.match(response.headers.get("cache-control")!, /immutable/);
    bodies.add(await response.text());
  }
  assert.equal(bodies.size, 1);
  for (const path of ["assets/missing.js", "assets/..%2F..%2Fcommit", "assets/index.html"]) {
    assert.equal((await fetch(`${url}/console/${path}`)).status, 404, path);
  }
  assert.equal((await fetch(script, { method: "POST" })).status, 405);
});

test("the console is served only together with the plain API", async (t) => {
  for (const flag of ["--enable-console=false", "--enable-plain-api=false"]) {
    const { url } = await startTestMember(t, { flags: [flag] });
    assert.equal((await fetch(`${url}/console/`)).status, 404, flag);
  }
  const { decision, output } = decide({ flags: ["--enable-console", "--enable-plain-api=false"] });
  assert.equal(decision.action, "exit");
  assert.match(output.join(""), /--enable-console needs --enable-plain-api/);
});
