import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { assertAccessible, PHONE, settled, skipWithoutBrowser } from "../testing/browser.ts";
import { ALICE, ConsoleCluster } from "../testing/console-cluster.ts";

describe("console shell", { skip: skipWithoutBrowser }, () => {
  const fixture = ConsoleCluster.forSuite();

  test("the palette opens a key, and the theme survives a reload", async (t) => {
    await fixture.put({ "app/name": "shop" });
    const page = await fixture.open(t, "");
    await settled(page);
    await page.keyboard.press("Control+k");
    await page.getByRole("combobox", { name: "Command or key" }).fill("app/n");
    await page.getByRole("option", { name: "app/name" }).waitFor();
    await assertAccessible(page);
    await page.keyboard.press("Enter");
    await page.waitForURL(/keys\?key=app\/name$/);
    await page.getByRole("button", { name: "Theme: system" }).click();
    await page.reload();
    await page.getByRole("button", { name: "Theme: light" }).waitFor();
  });

  test("a deep link asks for a sign-in, and the token is not stored", async (t) => {
    await fixture.enableAuth();
    const page = await fixture.open(t, "keys?key=app/name", { user: ALICE, viewport: PHONE });
    await page.getByText("app/name").first().waitFor();
    const stored = await page.evaluate(() => [document.cookie, ...Object.keys(localStorage)]);
    assert.deepEqual(stored, ["", "kvorum.theme"]);
  });
});
