/** Tests the plain API from other web pages and from EventSource clients. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { type AddressInfo, connect, createServer as createRelay, type Server } from "node:net";
import { after, before, describe, type TestContext, test } from "node:test";
import { type ClusterMember, kvorumServer, MemberProcess } from "@kvorum/testkit";
import { EventSource as NodeEventSource } from "eventsource";
import { skipWithoutBrowser } from "../testing/browser.ts";
import { ConsoleCluster } from "../testing/console-cluster.ts";
import { sleep } from "./client.ts";

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  return (server.address() as AddressInfo).port;
}

/** Records the revision of each change. It runs in Node.js and in the page. */
function follow(url: string, Source: typeof EventSource = EventSource) {
  const state = { source: new Source(url), revisions: [] as number[], connections: 0 };
  state.source.addEventListener("ready", () => state.connections++);
  state.source.addEventListener("change", ({ data }) =>
    state.revisions.push(JSON.parse(data).revision),
  );
  return state;
}

describe("the plain API in a browser", { skip: skipWithoutBrowser }, () => {
  const fixture = new ConsoleCluster();
  const sites = [0, 1].map(() =>
    createServer((_request, response) =>
      response.setHeader("Content-Type", "text/html").end("<p>"),
    ),
  );
  /** Only the first of these origins is named in --cors. */
  let origins: string[];
  before(async () => {
    origins = await Promise.all(
      sites.map(async (site) => `http://127.0.0.1:${await listen(site)}`),
    );
    await fixture.start([`--cors=${origins[0]}`]);
  });
  after(async () => {
    await fixture.stop();
    for (const site of sites) site.close().closeAllConnections();
  });

  async function visit(t: TestContext, origin: string) {
    const page = await fixture.browser.newPage();
    t.after(() => page.close());
    await page.goto(origin);
    return page;
  }

  test("a page on another origin can neither read nor write", async (t) => {
    // With default flags, which include --cors=*.
    await using member = await MemberProcess.start({ command: kvorumServer()! });
    const api = `http://127.0.0.1:${member.clientPort}/api/v1`;
    const revisionOf = async (response: Promise<Response>) =>
      (await (await response).json()).revision;
    const revision = await revisionOf(fetch(`${api}/keys/secret`, { method: "PUT", body: "1" }));
    const page = await visit(t, origins[1]!);
    const outcomes = await page.evaluate(async (api) => {
      const read = (path: string, init?: RequestInit) =>
        fetch(api + path, init).then(
          (response) => response.text(),
          () => "",
        );
      const settled = (target: EventTarget, success: string) =>
        new Promise<string>((resolve) => {
          target.addEventListener(success, () => resolve(success));
          target.addEventListener("error", () => resolve(""));
        });
      const append = <Tag extends "script" | "iframe" | "form">(tag: Tag, properties: object) =>
        document.body.appendChild(Object.assign(document.createElement(tag), properties));
      const body = JSON.stringify({ do: [{ put: "secret", value: "changed" }] });
      const results = await Promise.all([
        read("/keys/secret"),
        read("/keys/secret", { mode: "no-cors" }),
        read("/range"),
        read("/cluster"),
        read("/snapshot"),
        read("/keys/secret", { method: "PUT", body: "changed" }),
        read("/keys/secret", { method: "DELETE" }),
        read("/txn", { method: "POST", body }),
        read("/txn", { method: "POST", body, mode: "no-cors" }),
        settled(new EventSource(`${api}/watch?key=secret&snapshot=true`), "entries"),
        settled(append("script", { src: `${api}/keys/secret` }), "load"),
      ]);
      const frame = append("iframe", { name: "frame", src: `${api}/keys/secret` });
      await settled(frame, "load");
      results.push(frame.contentDocument?.body.textContent ?? "");
      append("form", { method: "POST", action: `${api}/locks/taken`, target: "frame" }).submit();
      await settled(frame, "load");
      return results;
    }, api);
    assert.deepEqual(outcomes, Array(12).fill(""));
    assert.equal(await revisionOf(fetch(`${api}/range`)), revision);
  });

  test("a page whose origin --cors names can write conditionally and read the headers", async (t) => {
    const page = await visit(t, origins[0]!);
    const result = await page.evaluate(async (url) => {
      const headers = { "If-None-Match": "*" };
      const response = await fetch(url, { method: "PUT", body: "x", headers });
      return [response.status, response.headers.has("ETag"), await (await fetch(url)).text()];
    }, `${fixture.member.clientUrl}/api/v1/keys/named`);
    assert.deepEqual(result, [201, true, "x"]);
  });

  test("eventsource and Chromium resume across killed members without gap or repeat", async (t) => {
    const { cluster } = fixture;
    let serving: ClusterMember = await cluster.leader();
    const balancer = createRelay((client) => {
      const upstream = connect(serving.place.clientPort, "127.0.0.1");
      client.pipe(upstream).pipe(client);
      for (const [from, to] of [
        [client, upstream],
        [upstream, client],
      ] as const) {
        from.on("error", () => {}).on("close", () => to.destroy());
      }
    });
    t.after(() => void balancer.close());
    const url = `http://127.0.0.1:${await listen(balancer)}/api/v1/watch?prefix=events/`;
    const page = await visit(t, origins[0]!);
    const inPage = await page.evaluateHandle(follow, url);
    const inNode = follow(url, NodeEventSource as unknown as typeof EventSource);
    t.after(() => inNode.source.close());
    const states = async () => [
      inNode,
      await inPage.evaluate(({ revisions, connections }) => ({ revisions, connections })),
    ];
    const write = async (): Promise<void> => {
      const target = `${serving.clientUrl}/api/v1/keys/events/counter`;
      // A write may fail during the election, so the test compares against the revisions that were
      // actually stored.
      await fetch(target, { method: "PUT" }).then((response) => response.text());
    };
    const writeUntilConnected = async (count: number): Promise<void> => {
      do await Promise.all([write(), sleep(20)]);
      while ((await states()).some(({ connections }) => connections < count));
    };
    while ((await states()).some(({ connections }) => connections === 0)) await sleep(20);
    const { revision: start } = await fixture.api<{ revision: number }>("GET", "range");
    await write();
    for (const count of [2, 3]) {
      const victim = serving;
      const inFlight = Promise.allSettled(Array.from({ length: 20 }, write));
      await Promise.race([write(), inFlight]);
      serving = cluster.up.find((member) => member !== victim)!;
      await victim.kill();
      await inFlight;
      await writeUntilConnected(count);
      victim.launch();
      await victim.serving();
    }
    const last = await fixture.put({ "events/last": "" });
    while ((await states()).some(({ revisions }) => !revisions.includes(last))) await sleep(20);
    const expected = Array.from({ length: last - start }, (_, i) => start + 1 + i);
    for (const { revisions } of await states()) assert.deepEqual(revisions, expected);
  });
});
