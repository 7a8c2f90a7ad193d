/**
 * Sends random sequences of requests to Kvorum and to the `consul` on PATH, and compares the
 * responses. `KVORUM_SEEDS=1-50` runs other seeds.
 */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { SeededRandom } from "@kvorum/base";
import { testSeeds } from "@kvorum/base/testing";
import { skipWithout, startConsul } from "@kvorum/testkit";
import { type Received, sendTo, startWithChecker } from "./testing/consul-member.ts";
import { comparable, differences } from "./testing/differences.ts";
import { RandomRequests, type Request } from "./testing/random-requests.ts";

const WRITES = 250;
const READS_PER_WRITE = 2;
/** Consul's agent updates its catalog in the background, and Kvorum invalidates sessions there. */
const MAX_READ_ATTEMPTS = 800;
const seeds = testSeeds("1");

/** Fills in the placeholders of a request for one server, and restores them in the response. */
class Side {
  readonly #url: string;
  readonly #sessions = new Map<string, string>();
  #indexes = new Map<string, number>();

  constructor(url: string) {
    this.#url = url;
  }

  async send({ line, body }: Request): Promise<Received> {
    const fill = (text: string): string =>
      text
        .replace(/<session (\d+)>/g, (name, number: string) => {
          const unknown = `00000000-0000-0000-0000-${number.padStart(12, "0")}`;
          return this.#sessions.get(name) ?? unknown;
        })
        .replace(/<index ([^>]*)>/g, (_, key: string) => String(this.#indexes.get(key) ?? 0));
    const response = await sendTo(this.#url, fill(line), { body: body && fill(body) });
    if (line === "PUT session/create" && response.status === 200)
      this.#sessions.set(
        `<session ${JSON.parse(body!).Name.slice(1)}>`,
        JSON.parse(response.text).ID,
      );
    let { text } = response;
    for (const [name, id] of this.#sessions) text = text.replaceAll(id, name);
    return { ...response, text };
  }

  /** Returns the keys whose ModifyIndex has changed since the last call. */
  async changedKeys(): Promise<string[]> {
    const { status, text } = await this.send({ line: "GET kv/?recurse" });
    const entries: { Key: string; ModifyIndex: number }[] = status === 200 ? JSON.parse(text) : [];
    const before = this.#indexes;
    this.#indexes = new Map(entries.map(({ Key, ModifyIndex }) => [Key, ModifyIndex]));
    return [...this.#indexes.keys()].filter((key) => before.get(key) !== this.#indexes.get(key));
  }
}

/** Shows both responses around their first difference. */
function describeMismatch(ours: unknown, theirs: unknown): string {
  const [a, b] = [JSON.stringify(ours), JSON.stringify(theirs)];
  let start = 0;
  while (start < a.length && a[start] === b[start]) start++;
  const excerpt = (text: string) => text.slice(Math.max(0, start - 150), start + 200);
  return `\nKvorum: ${excerpt(a)}\nConsul: ${excerpt(b)}\n`;
}

for (const seed of seeds) {
  test(`random requests get the same responses as from Consul (seed ${seed})`, {
    skip: skipWithout("consul"),
  }, async (t) => {
    const [kvorum, consul] = await Promise.all([startWithChecker(t), startConsul()]);
    t.after(() => consul.process.stop());
    const [ours, theirs] = [new Side(kvorum.consulUrl), new Side(consul.url)];
    const history: string[] = [];
    const context = (line: string, detail = "") =>
      `${line} ${detail} after:\n${history.slice(-12).join("\n")}`;
    const compare = async (request: Request, attempts: number): Promise<void> => {
      const responses = await Promise.all([ours.send(request), theirs.send(request)]);
      const [actual, expected] = comparable(request.line, ...responses);
      if (isDeepStrictEqual(actual, expected)) return;
      if (attempts === 1) assert.fail(context(request.line, describeMismatch(actual, expected)));
      await delay(25);
      await compare(request, attempts - 1);
    };
    const settle = (path: string) => compare({ line: `GET ${path}` }, MAX_READ_ATTEMPTS);

    // Kvorum knows the client's node only while something is registered on it.
    const anchor = JSON.stringify({ Name: "anchor", Address: "10.0.0.9" });
    await compare({ line: "PUT agent/service/register", body: anchor }, 1);
    const requests = new RandomRequests(new SeededRandom(seed));
    for (let count = 0; count < WRITES; count++) {
      const write = requests.write();
      history.push(`${write.line} ${write.body ?? ""}`);
      await compare(write, 1);
      for (const path of ["health/state/any", "session/list", "kv/?recurse"]) await settle(path);
      assert.deepEqual(
        await ours.changedKeys(),
        await theirs.changedKeys(),
        context("changed indexes"),
      );
      for (let read = 0; read < READS_PER_WRITE; read++)
        await compare(requests.read(), MAX_READ_ATTEMPTS);
    }
  });
}

test("every difference that the comparison tolerates is in the manual", () => {
  const manual = readFileSync(
    new URL("../../../../../docs/service-discovery/consul.md", import.meta.url),
    "utf8",
  );
  const table = manual.slice(manual.indexOf("## Differences from Consul"));
  for (const row of Object.keys(differences)) assert.ok(table.includes(`\n| ${row} |`), row);
});
