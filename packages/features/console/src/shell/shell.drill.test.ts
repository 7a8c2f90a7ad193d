import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { Page } from "playwright-core";
import { pages } from "../pages/index.ts";
import {
  assertAccessible,
  DESKTOP,
  PHONE,
  settled,
  signIn,
  skipWithoutBrowser,
} from "../testing/browser.ts";
import { ALICE, ConsoleCluster, ROOT } from "../testing/console-cluster.ts";
import { loadSampleData } from "../testing/screenshots/sample-data.ts";

const FIRST_LOAD_BYTES = 100_000;

/** Opens a page through the navigation, and waits until it shows no error. */
async function visit(page: Page, title: string): Promise<void> {
  await page.getByRole("navigation", { name: "Pages" }).getByRole("link", { name: title }).click();
  await page.waitForFunction((name) => document.title.startsWith(name), title);
  await settled(page);
  await page.locator(".notice.tone-danger").first().waitFor({ state: "detached" });
}

describe("console shell", { skip: skipWithoutBrowser }, () => {
  const fixture = ConsoleCluster.forSuite();

  test("without auth, every page fits the size budget and a phone, and passes axe", async (t) => {
    await loadSampleData(fixture);
    for (const { id } of pages) {
      await t.test(id, async (t) => {
        const page = await fixture.open(t, id);
        await settled(page);
        const loadedBytes = await page.evaluate(() =>
          (performance.getEntriesByType("resource") as PerformanceResourceTiming[])
            .filter(({ name }) => name.includes("/console/"))
            .reduce((sum, { encodedBodySize }) => sum + encodedBodySize, 0),
        );
        assert.ok(loadedBytes > 0 && loadedBytes <= FIRST_LOAD_BYTES, `${loadedBytes} bytes`);
        await assertAccessible(page);
        await page.setViewportSize(PHONE);
        await page.waitForFunction(
          () => document.querySelector("main")!.scrollWidth === innerWidth,
        );
      });
    }
  });

  test("the palette opens a key, and the theme survives a reload", async (t) => {
    const page = await fixture.open(t, "");
    await settled(page);
    await page.keyboard.press("Control+k");
    await page.getByRole("combobox", { name: "Command or key" }).fill("shared/r");
    await page.getByRole("option", { name: "shared/regions" }).waitFor();
    await assertAccessible(page);
    await page.keyboard.press("Enter");
    await page.waitForURL(/keys\?key=shared\/regions$/);
    await page.getByRole("button", { name: "Theme: system" }).click();
    await page.goto(fixture.url("no-such-page"));
    await page.getByRole("button", { name: "Theme: light" }).waitFor();
    await page.getByText("Page not found").waitFor();
  });

  test("a deep link asks for a sign-in, which lasts until the tab closes or the user signs out", async (t) => {
    await fixture.enableAuth();
    const page = await fixture.open(t, "keys?key=app/checkout/replicas", { viewport: PHONE });
    await page.getByLabel("User name").fill(ALICE.name);
    await page.getByLabel("Password").fill("wrong");
    await page.keyboard.press("Enter");
    await page.getByText("Wrong user name or password").waitFor();
    await assertAccessible(page);
    await signIn(page, ALICE);
    await page.reload();
    await page.getByRole("heading", { name: "replicas" }).waitFor();
    const stored = await page.evaluate(() => [
      document.cookie,
      sessionStorage.length,
      ...Object.keys(localStorage),
    ]);
    assert.deepEqual(stored, ["", 1, "kvorum.theme"]);
    await page.getByRole("button", { name: "Menu" }).click();
    const allowed = pages.filter(({ needsRoot }) => !needsRoot).map(({ title }) => title);
    const links = await page
      .getByRole("navigation", { name: "Pages" })
      .getByRole("link")
      .allTextContents();
    assert.deepEqual(links.sort(), allowed.toSorted());
    await page.keyboard.press("Escape");
    await page.setViewportSize(DESKTOP);
    for (const title of allowed) await visit(page, title);
    const token = await page.evaluate(() => sessionStorage.getItem(sessionStorage.key(0)!));
    await page.getByRole("button", { name: "Sign out" }).click();
    await page.getByRole("dialog", { name: "Sign in" }).waitFor();
    assert.equal(await page.evaluate(() => sessionStorage.length), 0);
    for (const { clientUrl } of fixture.cluster.members) {
      const headers = { Authorization: `Bearer ${token}` };
      assert.equal((await fetch(`${clientUrl}/api/v1/me`, { headers })).status, 401);
    }
  });

  test("with auth, every page and an open edit survive the loss of the leader", async (t) => {
    const { cluster } = fixture;
    const leader = await fixture.leader();
    fixture.member = cluster.up.find((member) => member !== leader)!;
    const page = await fixture.open(t, "keys?key=app/checkout/replicas", { user: ROOT });
    await page.getByRole("button", { name: "Edit" }).click();
    await page.locator(".editable .cm-content").fill("12");
    await leader.kill();
    for (const { title } of pages) await visit(page, title);
    await page.keyboard.press("Control+k");
    await page.getByRole("combobox", { name: "Command or key" }).fill("app/checkout/rep");
    await page.getByRole("option", { name: "replicas" }).click();
    await page.getByRole("button", { name: "Save" }).click();
    await page.getByText("Saved at revision").waitFor();
    assert.equal(await fixture.api("GET", "keys/app/checkout/replicas"), 12);
    await cluster.up.find((member) => member !== fixture.member)!.kill();
    await page.getByText("This member has no leader").waitFor();
    await page.reload();
    await page.getByText("Stale", { exact: true }).waitFor();
    await page.locator(".cm-line", { hasText: "12" }).waitFor();
    await page.getByRole("treeitem", { name: "replicas" }).waitFor();
  });
});
