import assert from "node:assert/strict";
import { test } from "node:test";
import { startTestMember } from "@kvorum/testkit/features";

test("/debug/pprof/ is served only with --enable-pprof", async (t) => {
  const enabled = await startTestMember(t, { flags: ["--enable-pprof"] });
  assert.match(await (await fetch(`${enabled.url}/debug/pprof/`)).text(), /profile/);
  const redirect = await fetch(`${enabled.url}/debug/pprof`, { redirect: "manual" });
  assert.equal(redirect.headers.get("location"), "/debug/pprof/");
  const disabled = await startTestMember(t);
  assert.equal((await fetch(`${disabled.url}/debug/pprof/`)).status, 404);
});
