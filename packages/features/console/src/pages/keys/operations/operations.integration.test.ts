import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { Page, Route } from "playwright-core";
import type { RangePage } from "../../../api/types.ts";
import { assertAccessible, skipWithoutBrowser } from "../../../testing/browser.ts";
import { ALICE, ConsoleCluster } from "../../../testing/console-cluster.ts";

const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
const shows = (page: Page, text: string | RegExp) => page.getByText(text).first().waitFor();
const press = (page: Page, name: string) =>
  page.getByRole("dialog").getByRole("button", { name, exact: true }).click();

async function submit(page: Page, name: string): Promise<void> {
  await press(page, name);
  await page.getByRole("dialog").waitFor({ state: "detached" });
}

async function choose(page: Page, menu: string, item: string): Promise<void> {
  await button(page, menu).click();
  await page.getByRole("menuitem", { name: item }).click();
}

async function openRename(page: Page, target: string): Promise<void> {
  await choose(page, "Prefix actions", "Rename prefix");
  await page.getByLabel("New prefix").fill(target);
  await shows(page, / to create$/);
}

/** Passes the `position`th transaction that writes, counted from 1, to `handle`. */
async function intercept(page: Page, position: number, handle: (route: Route) => Promise<unknown>) {
  let writes = 0;
  await page.route("**/txn", (route) =>
    route.request().postData()!.includes('"if"') && ++writes === position
      ? handle(route)
      : route.fallback(),
  );
}

const chooseFile = (page: Page, name: string, text: string) =>
  page
    .getByLabel("File to import")
    .setInputFiles({ name, mimeType: "text/plain", buffer: Buffer.from(text) });

const numbered = (prefix: string, count: number) =>
  Object.fromEntries(Array.from({ length: count }, (_, i) => [`${prefix}k${100 + i}`, `${i}`]));

describe("operations on many keys", { skip: skipWithoutBrowser }, () => {
  const fixture = ConsoleCluster.forSuite();
  const stored = async (prefix: string) => {
    const { entries } = await fixture.api<RangePage>("GET", `range?prefix=${prefix}&limit=1000`);
    return Object.fromEntries(entries.map(({ key, value }) => [key, value]));
  };

  test("an undo names a key that another client has changed, and skips it or moves it back", async (t) => {
    await fixture.put(numbered("svc/", 200));
    const page = await fixture.open(t, "keys?prefix=svc/");
    await openRename(page, "services");
    await shows(page, "does not end with /, so svc/k100 becomes servicesk100");
    await page.getByLabel("New prefix").fill("services/");
    await shows(page, "services/k100");
    await submit(page, "Rename");
    await shows(page, "Renamed 200 keys");
    await button(page, "Undo").click();
    await intercept(page, 2, async (route) => {
      await fixture.put({ "services/k170": "theirs" });
      await route.fallback();
    });
    await submit(page, "Undo");
    await shows(page, "Reverted 199 keys, and skipped 1 (services/k170)");
    assert.deepEqual(await stored("services/"), { "services/k170": "theirs" });

    await page.goto(fixture.url("changes?tab=operations"));
    await shows(page, "Partly undone");
    await assertAccessible(page);
    await button(page, "Continue").click();
    await page.getByLabel("Move it back too").check();
    await submit(page, "Continue");
    assert.deepEqual(await stored("s"), { ...numbered("svc/", 200), "svc/k170": "theirs" });
  });

  test("a prefix's deletion skips a key that was written while its dialog was open", async (t) => {
    await fixture.put(numbered("drop/", 3));
    const page = await fixture.open(t, "keys?prefix=drop/");
    await choose(page, "Prefix actions", "Delete prefix");
    await shows(page, "Delete 3 keys");
    await fixture.put({ "drop/k101": "theirs" });
    await shows(page, "Skipping 1 key");
    await submit(page, "Delete 2 keys");
    await shows(page, "Deleted 2 keys, and skipped 1 (drop/k101)");
    assert.deepEqual(await stored("drop/"), { "drop/k101": "theirs" });
  });

  test("a lost response is counted, and the undo after a reload covers its keys", async (t) => {
    await fixture.put(numbered("old/", 200));
    const page = await fixture.open(t, "keys?prefix=old/");
    await openRename(page, "new/");
    await intercept(page, 2, (route) => route.fetch().then(() => route.abort()));
    await press(page, "Rename");
    await shows(page, "may have been applied");
    await shows(page, "Renamed 128 of 200 keys.");
    await assertAccessible(page);
    await page.goto(fixture.url("changes?tab=deleted&prefix=old/"));
    await shows(page, "No deleted keys to restore");
    await page.goto(fixture.url("changes?prefix=new/"));
    for (const position of [0, 1]) await page.getByRole("treeitem").nth(position).click();
    await shows(page, "Rename old/ to new/");
    assert.equal(await page.getByText("Keys before this change").count(), 0);
    await button(page, "Undo the operation").click();
    await submit(page, "Undo");
    await shows(page, "Reverted 128 keys");
    assert.deepEqual([await stored("old/"), await stored("new/")], [numbered("old/", 200), {}]);
  });

  test("a rename on an earlier cluster does not hide a deletion with the same revision", async (t) => {
    await fixture.put({ "here/k": "1" });
    const page = await fixture.open(t, "keys?prefix=here/");
    await openRename(page, "there/");
    await submit(page, "Rename");
    const deletedAt = (await fixture.put({ "here/precious": "1" })) + 1;
    await fixture.api("DELETE", "keys/here/precious");
    await page.evaluate((revision) => {
      for (const [name, json] of Object.entries<string>(localStorage))
        localStorage[name] = json.replace(/"transactions":\[\d+/, `"transactions":[${revision}`);
    }, deletedAt);
    await page.goto(fixture.url("changes?tab=deleted&prefix=here/p"));
    await button(page, "Restore").waitFor();
    await page.getByRole("tab", { name: "Operations" }).click();
    await shows(page, "Made on another or an earlier cluster");
    await page.goto(fixture.url("changes?prefix=here/p"));
    await page.getByRole("treeitem").first().click();
    await button(page, "Undo the deletion").waitFor();
  });

  test("a rename survives a leader change, and reports a key that is created meanwhile", async (t) => {
    await fixture.put(numbered("from/", 130));
    const page = await fixture.open(t, "keys?prefix=from/");
    await openRename(page, "to/");
    await intercept(page, 2, async (route) => {
      await fixture.put({ "from/late": "late" });
      const leader = await fixture.leader();
      const targetID = String(
        BigInt.asUintN(64, fixture.cluster.up.find((one) => one !== leader)!.id),
      );
      const url = `${leader.clientUrl}/api/v1/rpc/maintenance/transfer-leadership`;
      assert.ok((await fetch(url, { method: "POST", body: JSON.stringify({ targetID }) })).ok);
      await route.fallback();
    });
    await submit(page, "Rename");
    await shows(page, "Renamed 130 keys, and skipped 1 (from/late)");
    await page.getByRole("link", { name: "Changes" }).click();
    await page.getByRole("tab", { name: "Operations" }).click();
    await button(page, "Continue").click();
    await page.getByLabel("Move it too").check();
    await submit(page, "Continue");
    await shows(page, "Renamed 131 keys");
    assert.deepEqual(await stored("from/"), {});
  });

  test("an import that a reload has interrupted is continued with the same file only", async (t) => {
    const rows = Object.entries(numbered("", 150)).map(([key, value]) => `${key};${value},5`);
    const text = ["Name, intern;Wert", ...rows].join("\n");
    const page = await fixture.open(t, "keys");
    await choose(page, "More actions", "Import keys");
    await chooseFile(page, "a.csv", text);
    await shows(page, "separated by commas or by semicolons");
    await page.getByLabel("Separator").selectOption({ label: "Split at semicolons" });
    await page.getByLabel("Heading row").selectOption("1");
    await page.getByLabel("Prefix to add").fill("csv/");
    await shows(page, "csv/k100");
    const applied = Promise.withResolvers();
    await intercept(page, 2, (route) => route.fetch().then(applied.resolve));
    await press(page, "Import");
    await applied.promise;
    await page.goto(fixture.url("changes?tab=operations"));
    await shows(page, "Changed 128 of 150 keys");
    await button(page, "Continue").click();
    await chooseFile(page, "a.csv", `${text}5`);
    await shows(page, "This file has other keys or values");
    await chooseFile(page, "a (1)", text);
    await shows(page, "22 to create");
    await submit(page, "Continue");
    assert.equal((await stored("csv/"))["csv/k249"], "149,5");
    await page
      .getByRole("listitem")
      .filter({ hasText: "Changed 150 keys" })
      .getByRole("button", { name: "Undo" })
      .click();
    await submit(page, "Undo");
    assert.deepEqual(await stored("csv/"), {});
  });

  test("a change of a top-level key is undone without the other keys", async (t) => {
    await fixture.put({ top: "good" });
    const revision = await fixture.put({ top: "bad" });
    await fixture.put({ later: "kept" });
    const page = await fixture.open(t, "changes?prefix=top");
    await page.getByRole("treeitem").first().click();
    const link = await page.getByText("Keys before this change").getAttribute("href");
    assert.match(link!, RegExp(`\\?key=top&revision=${revision - 1}$`));
    await button(page, "Undo this revision").click();
    await submit(page, "Undo");
    assert.deepEqual(
      [await stored("top"), await stored("later")],
      [{ top: "good" }, { later: "kept" }],
    );
  });

  test("the version that a compaction has kept is restored", async (t) => {
    const good = await fixture.put({ "h/k": "good" });
    await fixture.put({ other: "1" });
    const revision = await fixture.put({ other: "2" });
    await fixture.api("POST", "rpc/kv/compaction", { revision, physical: true });
    await fixture.put({ "h/k": "bad" });
    const page = await fixture.open(t, `keys?key=h/k&tab=history&to=${good}`);
    await page.locator(".diff-line.added", { hasText: "good" }).waitFor();
    await button(page, `Restore ${good}`).click();
    await submit(page, "Restore");
    assert.deepEqual(await stored("h/"), { "h/k": "good" });
  });

  test("a prefix's panel follows other clients, and a revoked role hides its keys", async (t) => {
    await fixture.put({ "app/gone": "1", "app/stays": "visible value" });
    await fixture.enableAuth();
    const page = await fixture.open(t, "keys?prefix=app/", { user: ALICE });
    const table = page.getByRole("table", { name: "Space by prefix" });
    await table.getByText("gone").waitFor();
    await fixture.api("DELETE", "keys/app/gone");
    await table.getByText("gone").waitFor({ state: "detached" });
    assert.match(await page.locator(".split-detail").innerText(), /Keys\s+1\s/);
    await table.getByText("stays").click();
    await shows(page, "visible value");
    await fixture.api("POST", "rpc/auth/user/revoke", { name: ALICE.name, role: ALICE.name });
    for (const gone of [
      page.getByRole("treeitem", { name: "stays" }),
      page.getByText("visible value"),
    ])
      await gone.waitFor({ state: "detached" });
    await shows(page, /permission/i);
    await shows(page, /^No keys$/);
  });
});
