import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { skipWithoutBrowser } from "../../../testing/browser.ts";
import { ConsoleCluster } from "../../../testing/console-cluster.ts";

describe("the value editor", { skip: skipWithoutBrowser }, () => {
  const fixture = ConsoleCluster.forSuite([], 1);

  test("keeps the text that is typed during a save, and saves it without a conflict", async (t) => {
    await fixture.put({ note: "one" });
    const page = await fixture.open(t, "keys?key=note");
    await page.getByRole("button", { name: "Edit" }).click();
    await page.locator(".editable .cm-content").press("End");
    await page.keyboard.type(" two");
    const [sent, typed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    await page.route(
      ({ pathname }) => pathname.endsWith("/api/v1/keys"),
      async (route) => {
        if (route.request().method() === "PUT") {
          sent.resolve();
          await typed.promise;
        }
        await route.continue();
      },
    );
    await page.keyboard.press("Control+s");
    await sent.promise;
    await page.keyboard.type(" three");
    typed.resolve();
    await page.getByText("Your later changes are not saved yet").waitFor();
    await page.keyboard.type(" four");
    await page.keyboard.press("Control+s");
    await page.getByRole("button", { name: "Edit" }).waitFor();
    assert.equal(await (await fixture.fetch("GET", "keys/note")).text(), "one two three four");
  });

  test("shows a conflict without waiting for another read", async (t) => {
    await fixture.put({ gone: "one" });
    const page = await fixture.open(t, "keys?key=gone");
    await page.getByRole("button", { name: "Edit" }).click();
    await page.locator(".editable .cm-content").press("End");
    await page.keyboard.type(" two");
    await fixture.api("DELETE", "keys/gone");
    await page.getByText("has been deleted since you started editing").waitFor();
    // Only the read that follows the rejected write gets a response.
    let reads = 0;
    await page.route(
      ({ pathname }) => pathname.endsWith("/api/v1/keys"),
      (route) => (route.request().method() === "PUT" || ++reads === 1) && route.continue(),
    );
    await page.keyboard.press("Control+s");
    await page.getByRole("button", { name: "Create it again" }).waitFor();
  });
});
