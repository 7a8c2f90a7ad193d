import assert from "node:assert/strict";
import { renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, test } from "node:test";
import { assertAccessible, skipWithoutBrowser } from "../../testing/browser.ts";
import { ALICE, ConsoleCluster } from "../../testing/console-cluster.ts";

describe("the backups page", { skip: skipWithoutBrowser }, () => {
  const fixture = ConsoleCluster.forSuite();
  const archive = join(tmpdir(), `kvorum-console-backups-${process.pid}`);
  after(() => {
    for (const path of [archive, `${archive}.away`]) rmSync(path, { recursive: true, force: true });
  });

  test("explains how to turn backups on", async (t) => {
    const page = await fixture.open(t, "backups");
    await page.getByText("Continuous backup is off on this member").waitFor();
    await assertAccessible(page);
  });

  test("shows the archive, takes a snapshot, and reports a failure", async (t) => {
    const { member } = fixture;
    await member.stop();
    member.flags = [...member.flags, `--backup-url=${archive}`, "--backup-segment-interval=100ms"];
    member.launch();
    await member.serving();
    const page = await fixture.open(t, "backups");
    await page.getByText("By replaying the log").waitFor();
    await page.getByRole("row", { name: /m2 Off/ }).waitFor();

    const revision = await fixture.put({ greeting: "hello" });
    await page.getByRole("button", { name: "Back up now" }).click();
    await page.getByRole("button", { name: "Back up", exact: true }).click();
    await page.getByText(`Archived a full snapshot of revision ${revision}`).waitFor();
    await page
      .getByRole("table", { name: "Restorable ranges" })
      .getByText(`1 – ${revision}`)
      .waitFor();
    const rows = page.getByRole("table", { name: "Full snapshots" }).getByRole("row");
    await rows.nth(2).waitFor();
    assert.equal(await rows.count(), 3);
    await assertAccessible(page);

    // The member cannot repair the archive while a file is in its place.
    renameSync(archive, `${archive}.away`);
    writeFileSync(archive, "not a directory");
    await fixture.put({ greeting: "lost" });
    await page.getByText("The archive is damaged on m1").waitFor();
    await page.getByText("The full snapshot failed on m1").waitFor();
    await page.getByRole("row", { name: /m1 Damaged/ }).waitFor();
    await assertAccessible(page);

    rmSync(archive);
    await page.getByRole("row", { name: /m1 Writing/ }).waitFor();
  });

  test("its routes are only for administrators", async () => {
    await fixture.enableAuth();
    const headers = { Authorization: `Basic ${btoa(`${ALICE.name}:${ALICE.password}`)}` };
    for (const [method, path] of [
      ["GET", "backups"],
      ["GET", "backups/status"],
      ["POST", "backups"],
    ] as const) {
      const { status } = await fetch(`${fixture.member.clientUrl}/api/v1/${path}`, {
        method,
        headers,
      });
      assert.equal(status, 403);
    }
  });
});
