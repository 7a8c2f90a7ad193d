import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { describe, test } from "node:test";
import type { Page } from "playwright-core";
import { parseJson } from "../../api/json.ts";
import type { Entry, RangePage } from "../../api/types.ts";
import { assertAccessible, skipWithoutBrowser } from "../../testing/browser.ts";
import { ALICE, ConsoleCluster } from "../../testing/console-cluster.ts";
import { kubernetesObject } from "../../testing/kubernetes-objects.ts";
import { queryString } from "../../text/bytes.ts";

const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
const editor = (page: Page) => page.getByRole("textbox", { name: "Value" });
const row = (page: Page, name: string | RegExp) => page.getByRole("treeitem", { name });
const shows = (page: Page, text: string | RegExp) => page.getByText(text).first().waitFor();

async function choose(page: Page, menu: string, item: string): Promise<void> {
  await button(page, menu).click();
  await page.getByRole("menuitem", { name: item }).click();
}

async function submit(page: Page, name: string): Promise<void> {
  await page.getByRole("dialog").getByRole("button", { name, exact: true }).click();
  await page.getByRole("dialog").waitFor({ state: "detached" });
}

async function undo(page: Page, label = "Undo"): Promise<void> {
  await button(page, "Undo").last().click();
  await submit(page, label);
}

const numbered = (prefix: string, count: number) =>
  Object.fromEntries(
    Array.from({ length: count }, (_, i) => [`${prefix}${1000 + i}`, `value ${i}`]),
  );

describe("Keys and Changes pages", { skip: skipWithoutBrowser }, () => {
  // This limit is below the number of operations in one rename batch, so the console must split the
  // batch.
  const fixture = ConsoleCluster.forSuite(["--max-txn-ops=100"], 1);
  const stored = async (prefix: string) => {
    const response = await fixture.fetch("GET", `range${queryString({ prefix, limit: 1000 })}`);
    const { entries } = parseJson<RangePage>(await response.text());
    return Object.fromEntries(entries.map(({ key, value }) => [key, value]));
  };

  test("a key is created, edited with its lease and line endings, deleted and restored", async (t) => {
    const page = await fixture.open(t, "keys");
    await button(page, "Create a key").click();
    await page.getByLabel("Key", { exact: true }).fill("crud/a");
    await page.getByLabel("Lease", { exact: true }).selectOption("new");
    await page.getByLabel("Time to live").fill("1h");
    await page
      .locator("input[type=file]")
      .setInputFiles({ name: "a.txt", mimeType: "text/plain", buffer: Buffer.from("one\r\ntwo") });
    await shows(page, "two");
    await assertAccessible(page);
    await submit(page, "Create");
    await button(page, "Edit").click();
    await editor(page).press("Control+End");
    await page.keyboard.type("\nthree");
    await page.keyboard.press("Control+s");
    await shows(page, "Saved at revision");
    const { value, lease } = await fixture.api<Entry>("GET", "keys/crud/a?format=json");
    assert.deepEqual([value, typeof lease], ["one\r\ntwo\r\nthree", "string"]);
    await choose(page, "Key actions", "Delete key");
    await submit(page, "Delete");
    assert.deepEqual(await stored("crud/"), {});
    await undo(page);
    assert.equal((await fixture.api<Entry>("GET", "keys/crud/a?format=json")).lease, lease);
  });

  test("replacing valid JSON with invalid text needs a confirmation", async (t) => {
    await fixture.put({ syntax: '{"port":80}' });
    const page = await fixture.open(t, "keys?key=syntax");
    await button(page, "Edit").click();
    await button(page, "Save").waitFor();
    await editor(page).press("Control+End");
    await page.keyboard.press("Backspace");
    await page.keyboard.press("Control+s");
    await shows(page, "Save invalid JSON?");
    assert.deepEqual(await stored("syntax"), { syntax: '{"port":80}' });
    await submit(page, "Save anyway");
    await shows(page, "Saved at revision");
    assert.deepEqual(await stored("syntax"), { syntax: '{"port":80' });
  });

  test("a conflicting edit shows a diff, and can be merged or forced", async (t) => {
    await fixture.put({ conflict: "a\nb\nc\nd\n" });
    const page = await fixture.open(t, "keys?key=conflict");
    const editAgainst = async (mine: string, theirs: string) => {
      await button(page, "Edit").click();
      await button(page, "Save").waitFor();
      await editor(page).press("Control+Home");
      await page.keyboard.type(mine);
      await fixture.put({ conflict: theirs });
      await button(page, "Save").click();
      await page.getByRole("dialog").waitFor();
      assert.deepEqual(await stored("conflict"), { conflict: theirs });
    };
    await editAgainst("1", "a\nb\nc\nD\n");
    assert.deepEqual(await page.locator(".diff-line.removed bdi").allTextContents(), ["a", "D"]);
    await assertAccessible(page);
    await submit(page, "Merge and review");
    await page.locator(".diff-line.added", { hasText: "1a" }).waitFor();
    await page.getByText("The merge is not saved yet").waitFor();
    assert.deepEqual(await page.locator(".diff-line.removed bdi").allTextContents(), ["a"]);
    await button(page, "Save").click();
    await button(page, "Edit").waitFor();
    assert.deepEqual(await stored("conflict"), { conflict: "1a\nb\nc\nD\n" });
    await editAgainst("2", "other");
    await page.getByText("both edits change the same or adjacent lines").waitFor();
    assert.equal(await button(page, "Merge and review").count(), 0);
    await submit(page, "Overwrite");
    assert.deepEqual(await stored("conflict"), { conflict: "21a\nb\nc\nD\n" });
  });

  test("the tree is virtualized, and supports the keyboard, completion, search and other delimiters", async (t) => {
    await fixture.put({ ...numbered("many/", 900), "colon:a:b": "needle" });
    const page = await fixture.open(t, "keys?key=many/1800");
    await page.getByRole("treeitem", { name: "1800", selected: true }).waitFor();
    await page.getByRole("tree").press("ArrowDown");
    await page.keyboard.press("Enter");
    await shows(page, "value 801");
    await row(page, "Show from the first key").click();
    await row(page, "1000").waitFor();
    assert.ok((await page.getByRole("treeitem").count()) < 60);
    await page.getByRole("tree").press("/");
    await page.keyboard.type("man");
    await page.getByRole("option", { name: "many/" }).waitFor();
    await page.keyboard.press("Tab");
    await page.keyboard.type("1234\n");
    await shows(page, "value 234");
    await page.getByRole("combobox").fill("NEEDLE");
    await page.getByRole("option", { name: "Search names and values" }).click();
    await page.getByRole("option", { name: "colon:a:b" }).click();
    await shows(page, "1 match");
    await assertAccessible(page);
    await button(page, "Close search").click();
    await choose(page, "More actions", "Change the delimiter");
    await page.getByRole("textbox", { name: "Delimiter" }).fill(":");
    await submit(page, "Apply");
    await page.getByRole("treeitem", { name: /^b/, level: 3 }).waitFor();
  });

  test("a search pauses at its limit and continues without repeats", async (t) => {
    await fixture.put(numbered("wide/", 2100));
    const page = await fixture.open(t, "keys?search=wide&under=wide/");
    await shows(page, "2,000 matches");
    await button(page, "Continue").click();
    await shows(page, "2,100 matches in 2,100 keys");
  });

  test("bulk changes are previewed, and can be undone", async (t) => {
    const original = numbered("bulk/", 150);
    await fixture.put(original);
    const page = await fixture.open(t, "keys?prefix=bulk/");
    await choose(page, "Prefix actions", "Rename prefix");
    await page.getByLabel("New prefix").fill("moved/");
    await shows(page, "150 to create");
    await assertAccessible(page);
    await submit(page, "Rename");
    assert.deepEqual(Object.values(await stored("moved/")), Object.values(original));
    assert.deepEqual(await stored("bulk/"), {});
    await undo(page);
    assert.deepEqual([await stored("bulk/"), await stored("moved/")], [original, {}]);
    await row(page, "bulk").click();
    await choose(page, "Prefix actions", "Delete prefix");
    await submit(page, "Delete 150 keys");
    assert.deepEqual(await stored("bulk/"), {});
    await undo(page, "Restore");
    assert.deepEqual(await stored("bulk/"), original);
  });

  test("a deletion is found and undone after other writes, without overwriting a key", async (t) => {
    const original = { ...numbered("undo/", 1100), "undo/zeros": "\0".repeat(600_000) };
    await fixture.put(original);
    const { lease } = await fixture.api<{ lease: string }>("POST", "leases?ttl=1h");
    await fixture.api("PUT", `keys/undo/leased?lease=${lease}`, "leased");
    await fixture.api("DELETE", "range?prefix=undo/");
    await fixture.api("DELETE", `leases/${lease}`);
    await fixture.put({ ...numbered("unrelated/", 600), "undo/1000": "newer" });
    const page = await fixture.open(t, "changes?prefix=undo/");
    await shows(page, /^1,403 changes$/);
    await button(page, "Load older changes").click();
    await shows(page, /^1,903 changes$/);
    await page.getByRole("tab", { name: "Recently deleted" }).click();
    await button(page, "Restore").click();
    await shows(page, "1,100 to create");
    await shows(page, "Skipping 1 key with an expired lease");
    await assertAccessible(page);
    await page.getByLabel("as permanent keys").check();
    await submit(page, "Restore");
    await shows(page, "No deleted keys to restore");
    const { entries } = await fixture.api<RangePage>("GET", "range?prefix=undo/&limit=2000");
    assert.deepEqual(Object.fromEntries(entries.map(({ key, value }) => [key, value])), {
      ...original,
      "undo/1000": "newer",
      "undo/leased": "leased",
    });
    await fixture.api("DELETE", "range?prefix=un");
  });

  test("binary keys and values survive an export, an import and a hex edit", async (t) => {
    const original = { "bin/\udcff\0": "\udc80\0\r\n", "bin/../ü +%": "\ufefftext" };
    await fixture.put(original);
    const page = await fixture.open(t, "keys?prefix=bin/");
    const download = page.waitForEvent("download");
    await choose(page, "Prefix actions", "Export these keys");
    const buffer = readFileSync(await (await download).path());
    await fixture.api("DELETE", "range?prefix=bin/");
    await choose(page, "More actions", "Import keys");
    const file = { name: "keys.json", mimeType: "application/json" };
    await page.getByLabel("File to import").setInputFiles({ ...file, buffer: Buffer.from("{") });
    await shows(page, "The file is not valid JSON");
    await page.getByLabel("File to import").setInputFiles({ ...file, buffer });
    await submit(page, "Import");
    assert.deepEqual(await stored("bin/"), original);
    await row(page, /xff/).click();
    await button(page, "Edit").click();
    await button(page, "Save").waitFor();
    await editor(page).fill("fe 00");
    await button(page, "Save").click();
    await shows(page, "Saved at revision");
    assert.equal((await stored("bin/"))["bin/\udcff\0"], "\udcfe\0");
  });

  test("a nested file is imported as many keys or as one", async (t) => {
    const text = "db:\r\n  hosts: [a, ~]\r\n";
    const page = await fixture.open(t, "keys");
    for (const [format, label, name, preview] of [
      ["Nested YAML or JSON", "Prefix to add", "nested/", "nested/db/hosts/0"],
      ["Whole file", "Key name", "nested/file", "nested/file"],
    ] as const) {
      await choose(page, "More actions", "Import keys");
      await page
        .getByLabel("File to import")
        .setInputFiles({ name: "a.yml", mimeType: "text/yaml", buffer: Buffer.from(text) });
      await shows(page, `use "${format}"`);
      await page.getByLabel("Read as").selectOption({ label: format });
      await page.getByLabel(label).fill(name);
      await shows(page, preview);
      await submit(page, "Import");
    }
    assert.deepEqual(await stored("nested/"), { "nested/db/hosts/0": "a", "nested/file": text });
  });

  test("one YAML document is imported into the selected folder, and a Secret stays masked", async (t) => {
    await fixture.put({ "profile/kind": "Secret" });
    const page = await fixture.open(t, "keys?prefix=profile/");
    await choose(page, "More actions", "Import keys");
    const buffer = Buffer.from("a: 1\n---\nkind: Secret\ndata: {b: hunter}");
    await page
      .getByLabel("File to import")
      .setInputFiles({ name: "a.yml", mimeType: "text/yaml", buffer });
    await shows(page, "Lines 1 and 2 each start");
    await page.getByLabel("Document").fill("2");
    await page.getByLabel("Read as").selectOption({ label: "Nested YAML or JSON" });
    assert.equal(await page.getByLabel("Prefix to add").inputValue(), "");
    await button(page, "Use profile/").click();
    await shows(page, "profile/data/b");
    await button(page, "Reveal").waitFor();
    await assertAccessible(page);
    await submit(page, "Import");
    assert.deepEqual(await stored("profile/"), {
      "profile/data/b": "hunter",
      "profile/kind": "Secret",
    });
    await button(page, "Undo").click();
    await button(page, "Reveal").waitFor();
  });

  test("a URL's password is masked, and the Changes page shows the end of a long key", async (t) => {
    const url = "postgres://shop:hunter3@db";
    const key = `long/${"x".repeat(300)}-end`;
    await fixture.put({ "long/map": kubernetesObject("ConfigMap", "map", {}, { url }) });
    await fixture.put({ [key]: url });
    const page = await fixture.open(t, "keys");
    for (const query of [key, "long/map", `${key}&tab=history`]) {
      await page.goto(fixture.url(`keys?key=${query}`));
      await button(page, "Reveal").click();
      await shows(page, url);
    }
    await page.getByRole("link", { name: "Changes" }).click();
    const cell = page.locator(".feed-key", { hasText: "x-end" });
    const [outer, text] = [(await cell.boundingBox())!, (await cell.locator("bdi").boundingBox())!];
    assert.ok(text.x < outer.x && text.x + text.width <= outer.x + outer.width + 1);
    assert.doesNotMatch(await page.content(), /hunter3/);
  });

  test("any two revisions are compared, and a key or a prefix is restored", async (t) => {
    const first = await fixture.put({ "past/a": "first", "past/b": "b" });
    await fixture.put({ "past/a": "second", "past/c": "c" });
    await fixture.put({ "past/a": "third" });
    const page = await fixture.open(t, "keys?key=past/a&tab=history");
    await page.getByLabel("Compare with").selectOption(String(first));
    await page.locator(".diff-line.removed", { hasText: "first" }).waitFor();
    await page.locator(".diff-line.added", { hasText: "third" }).waitFor();
    await assertAccessible(page);
    await button(page, `Restore ${first}`).click();
    await submit(page, "Restore");
    await fixture.api("DELETE", "keys/past/b");
    assert.deepEqual(await stored("past/"), { "past/a": "first", "past/c": "c" });
    await button(page, "Browse an earlier revision").click();
    await page.getByRole("spinbutton", { name: "Revision" }).fill(String(first));
    await page.keyboard.press("Enter");
    await row(page, /^b 1 B/).waitFor();
    await row(page, "past").click();
    await button(page, "Restore").click();
    await submit(page, "Restore");
    assert.deepEqual(await stored("past/"), { "past/a": "first", "past/b": "b" });
    await fixture.api("POST", "rpc/kv/compaction", { revision: first + 2, physical: true });
    await page.goto(fixture.url(`keys?key=past/a&revision=${first}`));
    await shows(page, "History is compacted");
  });

  test("a key whose lease has ended is skipped by a restore, and an edit warns about it", async (t) => {
    const { lease: id } = await fixture.api<{ lease: string }>("POST", "leases?ttl=600");
    const { revision } = await fixture.api<Entry>("PUT", `keys/ended/a?lease=${id}`, "leased");
    const page = await fixture.open(t, "keys?key=ended/a");
    await button(page, "Edit").click();
    await button(page, "Save").waitFor();
    await editor(page).pressSequentially("x");
    await fixture.api("DELETE", `leases/${id}`);
    await button(page, "Save").click();
    await shows(page, "If you create it again, it will be permanent");
    await submit(page, "Discard my edit");
    await fixture.put({ "ended/a": "permanent", "ended/b": "later" });
    await page.goto(fixture.url(`keys?prefix=ended/&revision=${revision}`));
    await button(page, "Restore").click();
    await submit(page, "Restore");
    assert.deepEqual(await stored("ended/"), { "ended/a": "permanent" });
  });

  test("restoring a prefix neither deletes a waiting job nor repeats a finished one", async (t) => {
    const job = () => `work/mails/items/00000-0000000000000007-${crypto.randomUUID()}`;
    const [finished, waiting] = [job(), job()];
    await fixture.put({ [finished]: "1", "work/mode": "blue" });
    const { revision } = await fixture.api<Entry>("GET", "range?prefix=work/");
    await fixture.api("DELETE", `range?prefix=${finished}`);
    await fixture.put({ [waiting]: "2", "work/mode": "red" });
    const page = await fixture.open(t, `keys?prefix=work/&revision=${revision}`);
    await button(page, "Restore").click();
    await shows(page, "Skipping 2 keys of queues");
    await submit(page, "Restore");
    assert.deepEqual(await stored("work/"), { [waiting]: "2", "work/mode": "blue" });
  });

  test("a file that is chosen again is imported with its new contents", async (t) => {
    const page = await fixture.open(t, "keys");
    await choose(page, "More actions", "Import keys");
    const input = page.getByLabel("File to import");
    const buffer = Buffer.from('{"again/old":"1"}');
    await input.setInputFiles({ name: "a.json", mimeType: "application/json", buffer });
    await shows(page, "again/old");
    // Chromium's file dialog cannot be automated, so replay what it does for the same path.
    await input.evaluate((element: HTMLInputElement) => {
      const transfer = new DataTransfer();
      transfer.items.add(new File(['{"again/new":"2"}'], "a.json"));
      element.files = transfer.files;
      element.dispatchEvent(new Event("cancel", { bubbles: true }));
    });
    await shows(page, "again/new");
    await submit(page, "Import");
    assert.deepEqual(await stored("again/"), { "again/new": "2" });
  });

  test("markup, control characters and right-to-left text are displayed as text", async (t) => {
    const markup = '<img src=x onerror="alert(1)"><script>alert(2)';
    const text = `${markup}\u202egpj.exe\x1b[31m שלום`;
    const expected = `${markup}\\u{202e}gpj.exe\\x1b[31m שלום`;
    await fixture.put({ [`text/${text}`]: text });
    const page = await fixture.open(t, `keys${queryString({ key: `text/${text}` })}`);
    const displays = async (selector: string) => {
      await page.locator(selector, { hasText: expected }).first().waitFor();
      assert.equal(await page.locator("body :is(img, script):not(.cm-widgetBuffer)").count(), 0);
      assert.doesNotMatch(await page.locator("body").innerText(), /\u202e/);
    };
    for (const selector of ["[role=treeitem]", "h2", ".cm-line"]) await displays(selector);
    await choose(page, "Key actions", "Delete key");
    for (const selector of ["summary", ".diff-line"]) await displays(selector);
    await page.keyboard.press("Escape");
    await page.getByRole("link", { name: "Changes" }).click();
    await displays(".feed-extra");
  });

  test("a Kubernetes secret is masked and protected by a confirmation, and v2 keys have a tab", async (t) => {
    const key = "/registry/secrets/default/db";
    await fixture.put({
      [key]: kubernetesObject("Secret", "db", { tier: "backend" }, { password: "hunter2" }),
    });
    await fetch(`${fixture.member.clientUrl}/v2/keys/dir/old?value=v2-value`, { method: "PUT" });
    const page = await fixture.open(t, `keys?key=${key}`);
    await shows(page, "tier=backend");
    assert.doesNotMatch(await page.content(), /hunter2/);
    await button(page, "Reveal").click();
    await shows(page, "hunter2");
    await page.getByRole("link", { name: "/", exact: true }).click();
    await choose(page, "Prefix actions", "Delete prefix");
    await shows(page, "This changes Kubernetes objects directly");
    assert.ok(await button(page, "Delete 1 key").isDisabled());
    await page.getByLabel("Type kubernetes to confirm").fill("kubernetes");
    assert.ok(await button(page, "Delete 1 key").isEnabled());
    await page.keyboard.press("Escape");
    await page.getByRole("tab", { name: "v2 keys" }).click();
    for (const name of ["dir", "old"]) await page.getByRole("link", { name }).click();
    await shows(page, "v2-value");
  });

  test("a Kubernetes object and its history are shown as YAML", async (t) => {
    const key = "/registry/configmaps/default/shop";
    for (const mode of ["slow", "fast"])
      await fixture.put({ [key]: kubernetesObject("ConfigMap", "shop", {}, { mode }) });
    const page = await fixture.open(t, `keys?key=${key}`);
    await page.getByRole("tab", { name: "YAML" }).click();
    await page.locator(".cm-line", { hasText: "mode: fast" }).waitFor();
    await page.getByRole("tab", { name: "History" }).click();
    await page.locator(".diff-line.removed", { hasText: "mode: slow" }).waitFor();
  });

  test("the feed misses nothing across a pause and a restart of its member", async (t) => {
    const page = await fixture.open(t, "changes?prefix=feed/");
    const keys = () => page.locator(".feed-key").allTextContents();
    await fixture.put({ "feed/1": "a", "other/1": "a" });
    await shows(page, "feed/1");
    await button(page, "Pause").click();
    await shows(page, "Paused");
    await fixture.put({ "feed/2": "a" });
    assert.deepEqual(await keys(), ["feed/1"]);
    await button(page, "Resume").click();
    await shows(page, "feed/2");
    await fixture.member.kill();
    await shows(page, "Connecting");
    fixture.member.launch();
    await fixture.member.serving();
    await fixture.put({ "feed/3": "wanted" });
    await shows(page, "feed/3");
    assert.deepEqual(await keys(), ["feed/3", "feed/2", "feed/1"]);
    await page.getByRole("searchbox").fill("wanted");
    await shows(page, /^1 change$/);
    await row(page, "feed/3").click();
    await page.locator(".diff-line.added", { hasText: "wanted" }).waitFor();
  });

  test("the feed groups a bulk change by its revision, for the pointer and the keyboard", async (t) => {
    await fixture.put({ "group/single": "a" });
    const created = await fixture.put(numbered("group/bulk/", 100));
    const page = await fixture.open(t, "changes?prefix=group/");
    await shows(page, /^Live$/);
    const body = { do: [{ put: "group/a", value: "new" }, { delete: "group/single" }] };
    await fixture.api("POST", "txn", body);
    await fixture.api("DELETE", "range?prefix=group/bulk/");
    await shows(page, /^203 changes$/);
    const rows = page.getByRole("treeitem");
    const names = [
      `${created + 2} delete 100 keys under group/bulk/ 1000, 1001`,
      `${created + 1} mixed 2 keys under group/ a, single`,
      `${created} create 100 keys under group/bulk/`,
      `${created - 1} create group/single a`,
    ];
    assert.equal(await rows.count(), names.length);
    for (const [i, name] of names.entries()) await rows.nth(i).and(row(page, name)).waitFor();

    const tree = page.getByRole("tree", { name: "Changes" });
    const press = async (key: string, expected: Parameters<Page["getByRole"]>[1]) => {
      await tree.press(key);
      const id = await page.getByRole("treeitem", expected).getAttribute("id");
      await page.locator(`[aria-activedescendant="${id}"]`).waitFor();
    };
    await press("ArrowDown", { name: names[0]!, expanded: false });
    await press("ArrowRight", { name: names[0]!, expanded: true });
    await press("ArrowRight", { name: "delete group/bulk/1000", level: 2, selected: true });
    await button(page, "Undo the deletion").waitFor();
    await assertAccessible(page);
    // A live change moves neither the active row nor the selection.
    await fixture.put({ "group/live": "a" });
    await row(page, "group/live").waitFor();
    await press("ArrowDown", { name: "delete group/bulk/1001", selected: true });
    await press("ArrowLeft", { name: names[0]!, expanded: true });
    await press("ArrowLeft", { name: names[0]!, expanded: false });
    await press("ArrowDown", { name: names[1]!, expanded: false });
    await press("Enter", { name: names[1]!, expanded: true });
    await row(page, names[1]!).click();
    await page.getByRole("treeitem", { name: names[1]!, expanded: false }).waitFor();

    await page.getByRole("searchbox").fill("bulk/1042");
    await shows(page, /^2 changes$/);
    assert.deepEqual(await page.locator(".feed-key").allTextContents(), [
      "group/bulk/1042",
      "group/bulk/1042",
    ]);
  });

  test("a deletion of more keys than the feed holds does not displace other changes", async (t) => {
    await fixture.put(numbered("huge/keys/", 5100));
    await fixture.put({ "huge/before": "a" });
    const page = await fixture.open(t, "changes?prefix=huge/");
    await shows(page, /^Live$/);
    await fixture.api("DELETE", "range?prefix=huge/keys/");
    await fixture.put({ "huge/after": "a" });
    const showsAll = async () => {
      for (const name of ["huge/after", "delete 1,000+ keys", "huge/before"])
        await row(page, name).waitFor();
      await shows(page, "Enter a longer prefix");
    };
    await showsAll();
    await page.reload();
    await showsAll();
  });

  test("a restricted user sees only what they may use, and keeps a draft when the token expires", async (t) => {
    await fixture.put({ "app/a": "1", "shared/b": "2", "private/c": "3" });
    await fixture.enableAuth();
    const page = await fixture.open(t, "keys?key=shared/b", { user: ALICE });
    await shows(page, "Read-only");
    await row(page, "app").click();
    assert.deepEqual(await page.getByRole("treeitem", { level: 1 }).allTextContents(), [
      "app",
      "shared",
    ]);
    await row(page, /^a 1 B/).click();
    await button(page, "Edit").click();
    await button(page, "Save").waitFor();
    await editor(page).fill("draft");
    // Changing a password invalidates the user's tokens.
    await fixture.api("POST", "rpc/auth/user/changepw", { name: ALICE.name, password: "new" });
    await page.keyboard.press("Control+s");
    await page.getByLabel("Password").fill("new");
    await button(page, "Sign in").click();
    await page.getByRole("dialog").waitFor({ state: "detached" });
    await page.keyboard.press("Control+s");
    await shows(page, "Saved at revision");
    assert.deepEqual(await stored("app/"), { "app/a": "draft" });
    await page.getByRole("link", { name: "Changes" }).click();
    await shows(page, "shared/b");
    assert.doesNotMatch(await page.locator("main").innerText(), /private/);
  });
});
