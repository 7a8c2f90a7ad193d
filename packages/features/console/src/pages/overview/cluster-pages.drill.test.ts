/** The Overview, Leases and Access pages. The tests share a cluster and build on each other. */

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { describe, test } from "node:test";
import { freePorts } from "@kvorum/testkit";
import type { Page } from "playwright-core";
import { assertAccessible, PHONE, settled, skipWithoutBrowser } from "../../testing/browser.ts";
import { ALICE, ConsoleCluster, ROOT } from "../../testing/console-cluster.ts";
import type { Cluster } from "./cluster.ts";

const MARKUP = "<img src=x onerror=alert(1)>\u202e";
const SHOWN_MARKUP = "<img src=x onerror=alert(1)>\\u{202e}";

const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
const row = (page: Page, hasText: string | RegExp) => page.getByRole("row").filter({ hasText });
const tab = (page: Page, name: string) => page.getByRole("tab", { name }).click();

async function choose(page: Page, subject: string, item: string): Promise<void> {
  await button(page, `Actions for ${subject}`).click();
  await page.getByRole("menuitem", { name: item }).click();
}

/** Fills in the topmost dialog, submits it, and waits until it has closed. */
async function submit(page: Page, name: string, fields: Record<string, string> = {}) {
  const confirm = page.getByRole("dialog").getByRole("button", { name, exact: true });
  await confirm.waitFor();
  for (const [label, value] of Object.entries(fields)) {
    await page.getByRole("dialog").last().getByLabel(label, { exact: true }).fill(value);
  }
  await confirm.click();
  const error = page.getByRole("dialog").getByRole("alert");
  await Promise.race([confirm.waitFor({ state: "detached" }), error.waitFor()]);
  assert.deepEqual(await error.allInnerTexts(), []);
}

async function assertFitsPhone(page: Page): Promise<void> {
  await settled(page);
  const overflows = () =>
    [...document.querySelectorAll("main, .table")].filter(
      (one) => one.scrollWidth > one.clientWidth,
    ).length;
  assert.equal(await page.evaluate(overflows), 0);
}

describe("cluster pages", { skip: skipWithoutBrowser }, () => {
  // The strict check rejects a new member until the cluster has been connected for 5 s.
  const fixture = ConsoleCluster.forSuite(["--strict-reconfig-check=false"]);
  const report = () => fixture.api<Cluster>("GET", "cluster");
  const grant = async () => (await fixture.api<{ lease: string }>("POST", "leases?ttl=1h")).lease;
  const join = async (name: string, value = "") => {
    const lease = await grant();
    const key = `${name}/${lease.replace(/^0+/, "")}`;
    await fixture.api("PUT", `keys?key=${encodeURIComponent(key)}&lease=${lease}`, value);
    return lease;
  };

  test("Overview shows members and charts, and resolves an alarm", async (t) => {
    for (const value of ["1", "2", "3"]) await fixture.put({ "app/name": value });
    const page = await fixture.open(t, "overview");
    await page.getByText("Healthy").waitFor();
    assert.equal(await row(page, /Leader|Follower/).count(), 3);
    await page.locator(".chart-legend", { hasText: /(m\d[\d.]+ KiB){3}/ }).waitFor();
    await tab(page, "Live");
    await page.locator(".chart-legend", { hasText: /In use[\d.]+ KiB/ }).waitFor();
    const memberID = fixture.member.id.toString();
    await fixture.api("POST", "rpc/maintenance/alarm", {
      action: "ACTIVATE",
      alarm: "NOSPACE",
      memberID,
    });
    const alarm = page.getByRole("alert").filter({ hasText: "NOSPACE" });
    await alarm.waitFor();
    await assertAccessible(page);
    await alarm.getByRole("button", { name: "Compact" }).click();
    await page.getByLabel("Past revisions to keep").fill("99");
    await page.getByText("Enter a number from 0 to 2.").waitFor();
    await submit(page, "Compact", { "Past revisions to keep": "1" });
    await button(page, "Defragment all").click();
    await submit(page, "Defragment");
    for (const member of fixture.cluster.members)
      assert.match(member.output, /finished defragment/);
    await button(page, "Disarm").click();
    await submit(page, "Disarm");
    const { alarms, compactedAt } = await report();
    assert.deepEqual([alarms, compactedAt], [[], 3]);
  });

  test("Leases lists keys, holders and waiters as text, and releases and revokes", async (t) => {
    const [holder, waiter] = [await join("app/lock"), await join("app/lock")];
    await join(`election/${MARKUP}`, MARKUP);
    const page = await fixture.open(t, "leases");
    await row(page, SHOWN_MARKUP).waitFor();
    await assertAccessible(page);
    await tab(page, "Locks and elections");
    await row(page, "Leader").getByText(SHOWN_MARKUP).waitFor();
    await row(page, "Waiting #1").getByRole("link", { name: waiter, exact: true }).waitFor();
    await assertAccessible(page);
    await row(page, holder).getByRole("button", { name: "Release" }).click();
    await submit(page, "Release lock");
    await row(page, "Holder").getByRole("link", { name: waiter, exact: true }).click();
    await page.getByRole("dialog").getByRole("link", { name: "app/lock/" }).waitFor();
    await button(page, "Renew").click();
    await page.getByText("Renewed the lease for 1 h").waitFor();
    await button(page, "Revoke").click();
    await submit(page, "Revoke lease");
    assert.equal((await fixture.fetch("GET", `leases/${waiter}`)).status, 404);
    await button(page, "Grant lease").click();
    await submit(page, "Grant", { "Time to live": "1h30m" });
    await page.getByRole("dialog").getByText("1 h 30 min").first().waitFor();
    const granted = new URL(page.url()).searchParams.get("lease");
    await fixture.api("DELETE", `leases/${granted}`);
    await page.getByText("This lease does not exist").waitFor();
  });

  test("Access creates users and roles, explains them, and switches auth", async (t) => {
    const page = await fixture.open(t, "access?tab=roles");
    await button(page, "Add role").click();
    await submit(page, "Add role", { Name: "deployer" });
    await button(page, "Add permission").click();
    await page.getByLabel("Access").selectOption("READWRITE");
    await submit(page, "Add permission", { Prefix: "deploy/" });
    await row(page, "prefix deploy/").waitFor();
    await assertAccessible(page);
    await tab(page, "Users");
    await button(page, "Add user").click();
    await page.getByLabel("deployer").check();
    await assertAccessible(page);
    await submit(page, "Add user", { Name: MARKUP, Password: "pw", "Repeat the password": "pw" });
    await row(page, SHOWN_MARKUP).waitFor();
    await button(page, "Enable authentication").click();
    await submit(page, "Enable authentication", {
      "Password of root": "pw",
      "Repeat the password": "pw",
    });
    await row(page, "root · you").waitFor();
    await tab(page, "Matrix");
    assert.deepEqual(await row(page, "All keys").getByRole("cell").allInnerTexts(), [
      "All keys",
      "partly read and write",
      "Read and write",
    ]);
    await assertAccessible(page);
    await tab(page, "Check a key");
    const headers = { Authorization: `Basic ${Buffer.from(`${MARKUP}:pw`).toString("base64")}` };
    for (const [key, result, status] of [
      ["deploy/a", "Allowed", 201],
      ["deploy", "Denied", 403],
    ] as const) {
      await page.getByLabel("Key", { exact: true }).fill(key);
      await row(page, "Write and delete")
        .getByRole("cell", { name: result, exact: true })
        .waitFor();
      const url = `${fixture.member.clientUrl}/api/v1/keys/${key}`;
      assert.equal((await fetch(url, { method: "PUT", headers })).status, status);
    }
    await tab(page, "Roles");
    await button(page, "Revoke the permission for deploy/").click();
    await submit(page, "Revoke permission");
    await button(page, "Add permission").waitFor();
    await button(page, "Disable authentication").click();
    await submit(page, "Disable authentication", { "Type disable to confirm": "disable" });
    await page.getByText("Authentication is off").waitFor();
    await choose(page, "deployer", "Delete");
    await submit(page, "Delete role");
    await tab(page, "Users");
    await choose(page, "root", "Edit roles");
    await page.getByRole("dialog").getByLabel("root", { exact: true }).uncheck();
    await submit(page, "Save roles");
    await row(page, /^rootNo roles/).waitFor();
    await choose(page, "root", "Change password");
    await submit(page, "Change password", { "New password": "new", "Repeat the password": "new" });
    for (const name of [SHOWN_MARKUP, "root"]) {
      await choose(page, name, "Delete");
      await submit(page, "Delete user");
    }
    await page.getByText("No users yet").waitFor();
  });

  test("a restricted user sees only what they may use, also on a phone", async (t) => {
    await fixture.enableAuth();
    const [own, shared] = [await join("app/own"), await join("shared/lock")];
    const page = await fixture.open(t, "overview", { user: ALICE, viewport: PHONE });
    const open = async (name: string) => {
      await button(page, "Menu").click();
      await page.getByRole("dialog").getByRole("link", { name }).click();
    };
    await page.getByText("Healthy").waitFor();
    assert.equal(await page.getByRole("main").getByRole("button").count(), 0);
    await assertFitsPhone(page);
    await open("Leases and locks");
    await button(page, `Actions for ${own}`).waitFor();
    assert.equal(await row(page, shared).getByRole("button").count(), 0);
    await assertFitsPhone(page);
    await tab(page, "Locks and elections");
    await row(page, shared).waitFor();
    assert.deepEqual(await page.locator(".card h2 bdi").allInnerTexts(), [
      "app/own",
      "shared/lock",
    ]);
    await assertFitsPhone(page);
    await open("Access");
    await page.getByLabel("Key", { exact: true }).fill("shared/a");
    await row(page, /Read and watchAllowed/).waitFor();
    await row(page, /Write and deleteDenied/).waitFor();
    assert.equal(await page.getByRole("tab").count(), 0);
    await assertFitsPhone(page);
    await assertAccessible(page);
  });

  test("root changes the members and the leader, and the pages survive its failure", async (t) => {
    const { cluster } = fixture;
    const [, second, third] = cluster.members;
    const page = await fixture.open(t, "overview", { user: ROOT });
    await button(page, "Snapshot").click();
    const [download] = await Promise.all([page.waitForEvent("download"), submit(page, "Download")]);
    const snapshot = readFileSync(await download.path());
    assert.deepEqual(
      snapshot.subarray(-32),
      createHash("sha256").update(snapshot.subarray(0, -32)).digest(),
    );

    const [firstUrl, secondUrl] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
    await button(page, "Add member").click();
    await submit(page, "Add member", { Name: "new member", "Peer URLs": firstUrl! });
    assert.match(
      await page.locator("dialog pre").innerText(),
      /^--name='new member' \\\n.*new member=http/s,
    );
    await button(page, "Done").click();
    const { id } = (await report()).members.find(({ isLearner }) => isLearner)!;
    await choose(page, id, "Change peer URLs");
    await submit(page, "Change URLs", { "Peer URLs": secondUrl! });
    await row(page, "Not started").getByText(secondUrl!).waitFor();
    await choose(page, id, "Promote");
    await button(page, "Promote").click();
    await page
      .getByRole("dialog")
      .getByRole("alert")
      .getByText(/in sync with leader/)
      .waitFor();
    await button(page, "Cancel").click();
    await choose(page, id, "Remove");
    await submit(page, "Remove member", { [`Type ${id} to confirm`]: id });
    assert.equal((await report()).members.length, 3);

    const target = (await report()).leader === second!.id.toString(16) ? third! : second!;
    await choose(page, target.name, "Make leader");
    await submit(page, "Transfer");
    await row(page, RegExp(`^${target.name}.*Leader`)).waitFor();
    await target.kill();
    await page.getByText(`${target.name} is unreachable`).waitFor();
    await page.getByText("Degraded").waitFor();
    await page.locator(".overview-findings").getByText(`${target.name} does not respond`).waitFor();
    await row(page, /Leader/).waitFor();
    await page.getByRole("link", { name: "Leases and locks" }).click();
    await row(page, "app/own/").waitFor();
    await page.getByRole("link", { name: "Access" }).click();
    await row(page, "prefix shared/").waitFor();
  });
});
