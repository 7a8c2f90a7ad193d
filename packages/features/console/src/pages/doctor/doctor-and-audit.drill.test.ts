import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { TemporaryDirectory, until } from "@kvorum/testkit";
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
    await fixture.put({ unaudited: "x" });
    const history = await fixture.open(t, "keys?key=unaudited&tab=history");
    await history.getByText(/Author unknown: this member has no audit log/).waitFor();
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
    assert.equal((await asAlice("DELETE", "range?all=true")).status, 403);
    assert.equal((await asAlice("GET", "audit")).status, 403);
    assert.equal((await asAlice("GET", "doctor")).status, 403);
    while (!readFileSync(logPath, "utf8").includes("/doctor")) await sleep(20);

    const page = await fixture.open(t, "audit", { user: ROOT });
    const rows = page.getByRole("table", { name: "Audit records" }).getByRole("row");
    await page.getByRole("button", { name: "Older records" }).click();
    await rows.filter({ hasText: "AuthEnable" }).waitFor();
    await rows.filter({ hasText: /UserGrantRole\s*alice; role alice/ }).waitFor();
    await fixture.put({ "many/1": "", "many/2": "", "many/3": "", "many/4": "", "many/5": "" });
    await (await fixture.fetch("GET", "changes?prefix=many/&wait=1s")).text();
    await page.getByLabel("Key prefix").fill("many/5");
    await rows.filter({ hasText: /put many\/5; put many\/1; put many\/2; 2 more/ }).waitFor();
    assert.equal(await rows.filter({ hasText: "Watch" }).count(), 0);
    await page.getByLabel("Key prefix").fill("app/");
    await rows.filter({ hasText: /alice.*app\/ \(prefix\), 2 keys/ }).waitFor();
    await rows.filter({ hasText: "put app/<img src=x onerror=alert(1)>" }).waitFor();
    assert.doesNotMatch((await page.locator("main").textContent())!, /SECRET|\u202e/);
    await assertAccessible(page);
    await page.getByLabel("Only failed requests").check();
    await rows.filter({ hasText: /alice.*all keys.*Denied/ }).waitFor();
    await page.getByLabel("User", { exact: true }).fill("nobody");
    await page.getByText("Other members have their own logs").waitFor();
    await page.getByLabel("Key prefix").fill("");
    await page.getByLabel("User", { exact: true }).fill("alice");
    await rows.filter({ hasText: /GET \/api\/v1\/doctor.*Denied/ }).waitFor();
    await page.setViewportSize(PHONE);
    assert.equal(
      await page.locator(".table").evaluate((one) => one.scrollWidth - one.clientWidth),
      0,
    );
  });

  test("a change shows its time, links to its audit record, and can be found by time", async (t) => {
    const revision = await fixture.put({ "app/timed": "old" });
    const timeOf = async () =>
      (await fixture.api<{ time: { latest: string } }>("GET", `revisions/${revision}`)).time.latest;
    await until(async () => Date.parse(await timeOf()) < Date.now() - 1500);
    const between = new Date(Math.ceil(Date.parse(await timeOf()) / 1000) * 1000);
    await fixture.api("DELETE", "keys/app/timed");
    const time = /\w{3} \d+, \d\d:\d\d:\d\d/;

    const page = await fixture.open(t, "changes?tab=deleted&prefix=app/timed", { user: ROOT });
    await page.getByRole("cell", { name: time }).waitFor();
    await page.getByRole("link", { name: "app/timed" }).click();
    await page.getByRole("button", { name: time }).nth(1).click();
    await page.getByRole("link", { name: "root", exact: true }).waitFor();
    await assertAccessible(page);
    await page.getByRole("link", { name: "root", exact: true }).click();
    await page.getByText(`at revision ${revision}.`).waitFor();
    await page.getByRole("row", { name: /root.*Txn.*put app\/timed/ }).waitFor();

    const history = await fixture.open(t, "keys?key=unaudited&tab=history", { user: ROOT });
    await history.getByText(/Author unknown: .* has no record.*--audit-applied/).waitFor();
    await assertAccessible(history);

    const past = await fixture.open(t, "keys?key=app/timed&revision=1", { user: ALICE });
    const local = new Date(between.getTime() - between.getTimezoneOffset() * 60_000);
    const typed = local.toISOString().slice(0, 19).replace(/:00$/, "");
    await past.getByLabel("Time", { exact: true }).fill("2999-01-02T03:04:05");
    await past.getByRole("button", { name: "Go", exact: true }).click();
    await past.getByText("This time is in the future").waitFor();
    await past.getByLabel("Time", { exact: true }).fill(typed);
    await past.getByRole("button", { name: "Go", exact: true }).click();
    await past.getByText(`As they were at revision ${revision}`).waitFor();
    await past.getByRole("definition").filter({ hasText: time }).waitFor();
    await assertAccessible(past);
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
