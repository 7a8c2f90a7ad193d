/**
 * Runs every exchange of the v2 API specification, in order, against both Kvorum and Debian's etcd.
 * The etcd run confirms that the expected responses are correct.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { kvorumServer, MemberProcess, referenceServer, type ServerCommand } from "@kvorum/testkit";
import { openWatch, send } from "./compare-v2.ts";
import { indexOf, parseExchanges, runExchanges, shown } from "./exchange-run.ts";
import { exchangesBySection } from "./exchanges.ts";

const HISTORY_EVENTS = 1000;

for (const command of [kvorumServer(), referenceServer()]) {
  const name = command?.label ?? "etcd";
  const skip = command === null ? `not on PATH: ${name}` : false;
  test(`${name} responds as specified in every section`, {
    skip,
    timeout: 180_000,
  }, async (t) => {
    await withMember(command!, ["--enable-v2"], async (member) => {
      const { clientUrl } = member;
      await untilSettled(clientUrl);
      for (const [section, text] of Object.entries(exchangesBySection)) {
        await t.test(section, () => runExchanges(clientUrl, parseExchanges(text)));
      }
      await t.test("a watch sends its headers immediately and its event later", () =>
        watchLive(clientUrl),
      );
      await t.test("the event history is limited to 1000 events", () => outliveHistory(clientUrl));
      await t.test("keys and events survive a restart", () => outliveRestart(member));
    });
  });

  test(`${name} serves nothing under /v2 if the v2 API is disabled`, { skip }, async () => {
    await withMember(command!, ["--enable-v2=false"], async ({ clientUrl }) => {
      for (const path of ["/v2/keys/a", "/v2/members", "/v2/machines", "/v2/auth/enable"]) {
        assert.equal((await send(clientUrl, { method: "GET", path })).status, 404, path);
      }
    });
  });
}

async function withMember(
  command: ServerCommand,
  flags: readonly string[],
  run: (member: MemberProcess) => Promise<void>,
): Promise<void> {
  const member = await MemberProcess.start({ command, flags });
  try {
    await run(member);
  } finally {
    await member.dispose();
  }
}

/**
 * Waits for the changes that a member makes at startup. The last one sets the cluster version,
 * which /version then reports.
 */
async function untilSettled(url: string): Promise<void> {
  for (;;) {
    const { body } = await send(url, { method: "GET", path: "/version" });
    if (!body.includes("not_decided")) return;
  }
}

async function watchLive(url: string): Promise<void> {
  const index = await indexOf(url);
  const path = "/v2/keys/live";
  const child = openWatch(url, { method: "GET", path: `${path}/dir/key?wait=true` });
  const above = openWatch(url, { method: "GET", path: `${path}?wait=true&recursive=true` });
  assert.ok((await child.hasBegun) && (await above.hasBegun));
  const put = (name: string): Promise<unknown> =>
    send(url, { method: "PUT", path: `${path}/${name}`, body: "value=x" });
  await put("_hidden");
  await put("dir/key");
  const event = (await above.reply).body;
  assert.match(event, /^\{"action":"set","node":\{"key":"\/live\/dir\/key","value":"x",/);
  assert.equal((await child.reply).body, event);
  assert.equal(Number((await above.reply).headers["x-etcd-index"]), index);
  const orphan = openWatch(url, { method: "GET", path: `${path}/dir/key?wait=true` });
  assert.ok(await orphan.hasBegun);
  await send(url, { method: "DELETE", path: `${path}/dir?recursive=true` });
  assert.match((await orphan.reply).body, /^\{"action":"delete","node":\{"key":"\/live\/dir",/);
}

async function outliveHistory(url: string): Promise<void> {
  const first = await indexOf(url);
  const writer = async (): Promise<void> => {
    while ((await indexOf(url)) < first + HISTORY_EVENTS) {
      await send(url, { method: "PUT", path: "/v2/keys/many", body: "value=x" });
    }
  };
  await Promise.all(Array.from({ length: 50 }, writer));
  const index = await indexOf(url);
  const reply = await send(url, {
    method: "GET",
    path: `/v2/keys/many?wait=true&waitIndex=${first}`,
  });
  const cause = `the requested history has been cleared [${index - HISTORY_EVENTS + 1}/${first}]`;
  assert.equal(
    shown(reply),
    '400 {"errorCode":401,"message":"The event in requested index is outdated and cleared",' +
      `"cause":"${cause}","index":${index}}`,
  );
}

async function outliveRestart(member: MemberProcess): Promise<void> {
  const index = await indexOf(member.clientUrl);
  const paths = ["recursive=true&sorted=true", `wait=true&recursive=true&waitIndex=${index}`];
  const read = (): Promise<readonly string[]> =>
    Promise.all(
      paths.map(async (query) => {
        const path = `/v2/keys/?${query}`;
        return shown(await send(member.clientUrl, { method: "GET", path }));
      }),
    );
  const before = await read();
  await member.restart();
  // Ignore the remaining TTLs, which change between the reads.
  const withoutTtl = (texts: readonly string[]) =>
    texts.map((text) => text.replace(/"ttl":\d+,/g, ""));
  assert.deepEqual(withoutTtl(await read()), withoutTtl(before));
}
