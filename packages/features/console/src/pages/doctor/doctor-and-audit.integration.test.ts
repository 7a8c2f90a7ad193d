import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { TemporaryDirectory } from "@kvorum/testkit";
import { assertAccessible, PHONE, settled, skipWithoutBrowser } from "../../testing/browser.ts";
import { ALICE, ConsoleCluster, ROOT } from "../../testing/console-cluster.ts";

describe("the doctor and audit log pages", { skip: skipWithoutBrowser }, () => {
  const fixture = ConsoleCluster.forSuite();
  let directory: TemporaryDirectory;
  before(() => {
    directory = TemporaryDirectory.create({ name: "audit" });
  });
  after(() => directory.remove());

  test("without an audit log, its page names the flag", async (t) => {
    const page = await fixture.open(t, "audit");
    await page.getByText("--audit-log-path=FILE").waitFor();
  });

  test("the audit log shows who deleted a prefix, as text, and only to root", async (t) => {
    const { member } = fixture;
    await member.stop();
    const logPath = join(directory.path, "audit.log");
    member.flags = [...member.flags, `--audit-log-path=${logPath}`];
    member.launch();
    await member.serving();
    await fixture.enableAuth();
    await fixture.put({ "app/<img src=x onerror=alert(1)>\u202e": "SECRET", "app/b": "2" });
    await Promise.all(Array.from({ length: 60 }, (_, i) => fixture.put({ [`other/${i}`]: "" })));
    const asAlice = (method: string, path: string) =>
      fetch(`${member.clientUrl}/api/v1/${path}`, {
        method,
        headers: { Authorization: `Basic ${btoa(`${ALICE.name}:${ALICE.password}`)}` },
      });
    assert.ok((await asAlice("DELETE", "range?prefix=app/")).ok);
    assert.equal((await asAlice("GET", "audit")).status, 403);
    assert.equal((await asAlice("GET", "doctor")).status, 403);
    while (!readFileSync(logPath, "utf8").includes("/doctor")) await sleep(20);

    const page = await fixture.open(t, "audit", { user: ROOT });
    const rows = page.getByRole("table", { name: "Audit records" }).getByRole("row");
    await page.getByRole("button", { name: "Older records" }).click();
    await rows.filter({ hasText: "AuthEnable" }).waitFor();
    await page.getByLabel("Key prefix").fill("app/");
    await rows.filter({ hasText: /alice.*app\/ \(prefix\), 2 keys/ }).waitFor();
    await rows.filter({ hasText: "put app/<img src=x onerror=alert(1)>" }).waitFor();
    assert.doesNotMatch((await page.locator("main").textContent())!, /SECRET|\u202e/);
    await assertAccessible(page);
    await page.getByLabel("Only failed requests").check();
    await page.getByText("No matching records").waitFor();
    await page.getByLabel("Key prefix").fill("");
    await page.getByLabel("User", { exact: true }).fill("alice");
    await rows.filter({ hasText: /GET \/api\/v1\/doctor.*Denied/ }).waitFor();
    await page.setViewportSize(PHONE);
    assert.equal(
      await page.locator(".table").evaluate((one) => one.scrollWidth - one.clientWidth),
      0,
    );
  });

  test("doctor shows a stopped member with its evidence, cause and fix", async (t) => {
    await fixture.cluster.members[2]!.stop();
    while (!(await fixture.fetch("PUT", "keys/has-leader", "")).ok);
    const page = await fixture.open(t, "audit", { user: ROOT });
    // The notice disappears with the response, so hold the request until the notice has been seen.
    await page.route("**/api/v1/doctor?*", async (route) => {
      await page.getByText("Observing the cluster").waitFor();
      await route.continue();
    });
    await page.getByRole("link", { name: "Doctor", exact: true }).click();
    await page.getByRole("table", { name: "Checks" }).waitFor();
    await settled(page);
    const finding = page.locator("section", { hasText: "m3 does not respond" });
    assert.match((await finding.textContent())!, /Evidence.*Likely cause.*Fix.*--join-replace=m3/);
    const checks = page.getByRole("table", { name: "Checks" }).getByRole("row");
    await checks.filter({ hasText: /Members and quorum\s*warning/ }).waitFor();
    await checks.filter({ hasText: /Settings\s*ok/ }).waitFor();
    await checks.filter({ hasText: /Backups\s*not checked/ }).waitFor();
    await assertAccessible(page);
  });
});
