import assert from "node:assert/strict";
import { test } from "node:test";
import { systemClock, unreferencedTimers } from "@kvorum/http2";
import { startServer } from "@kvorum/server";
import { MemoryFileSystem, memoryEngine } from "@kvorum/storage";
import { decide, startTestMember } from "@kvorum/testkit/features";

test("/debug/pprof/ is served only with --enable-pprof", async (t) => {
  const enabled = await startTestMember(t, { flags: ["--enable-pprof"] });
  assert.match(await (await fetch(`${enabled.url}/debug/pprof/`)).text(), /profile/);
  const redirect = await fetch(`${enabled.url}/debug/pprof`, { redirect: "manual" });
  assert.equal(redirect.headers.get("location"), "/debug/pprof/");
  const disabled = await startTestMember(t);
  assert.equal((await fetch(`${disabled.url}/debug/pprof/`)).status, 404);
});

test("--enable-pprof works if startServer() is called without extensions", async (t) => {
  const { decision } = decide({ flags: ["--enable-pprof"], extensions: [] });
  assert.ok(decision.action === "start");
  const fileSystem = new MemoryFileSystem();
  const server = await startServer(decision.config, decision.log, {
    clock: systemClock,
    timers: unreferencedTimers,
    storage: { fileSystem, engine: memoryEngine({ fileSystem, timers: unreferencedTimers }) },
  });
  t.after(() => server.stop());
  const response = await fetch(`http://127.0.0.1:${server.clientPorts[0]}/debug/pprof/cmdline`);
  assert.equal(await response.text(), process.argv.slice(1).join("\0"));
});
