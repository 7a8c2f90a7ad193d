import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { assertAccessible, skipWithoutBrowser } from "../../testing/browser.ts";
import { ConsoleCluster } from "../../testing/console-cluster.ts";

describe("the maintenance page", { skip: skipWithoutBrowser }, () => {
  const fixture = ConsoleCluster.forSuite([
    "--quota-backend-bytes=2000000",
    "--auto-space-recovery",
    "--auto-space-min-history=0s",
  ]);

  test("shows why recovery is blocked, and then its actions", async (t) => {
    const page = await fixture.open(t, "maintenance");
    const members = page.getByRole("table", { name: "Members" });
    await page.getByText("No actions yet").waitFor();
    await members.getByText("Idle").nth(2).waitFor();
    assert.equal(await members.getByText("Idle").count(), 3);

    const value = "x".repeat(200_000);
    for (let at = 0; (await fixture.fetch("PUT", `keys/large/${at}`, value)).ok;) at++;
    await page.getByText("Blocked on m1, m2, m3").waitFor();
    await page.getByText("Current keys fill most of the quota").waitFor();
    await assertAccessible(page);

    await fixture.api("DELETE", "range?prefix=large/");
    const actions = page.getByRole("table", { name: "Recent actions" });
    await actions.getByText("Disarm NOSPACE").first().waitFor();
    await members.getByText("Idle").nth(2).waitFor();
    await actions.getByText("Defragment").nth(2).waitFor();
  });

  test("shows members that are unreachable or have it turned off", async (t) => {
    const [, second, third] = fixture.cluster.members;
    await second!.stop();
    second!.flags = [];
    second!.launch();
    await second!.serving();
    await third!.kill();
    const page = await fixture.open(t, "maintenance");
    await page.getByRole("row", { name: /m2 Off/ }).waitFor();
    await page.getByRole("row", { name: /m3 Unreachable/ }).waitFor();

    fixture.member = second!;
    const other = await fixture.open(t, "maintenance");
    await other.getByText("Automatic maintenance is off on this member").waitFor();
    await assertAccessible(other);
  });
});
