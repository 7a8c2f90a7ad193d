/** Every page follows other clients, and says when it has lost its member. The tests share a tab. */

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { freePorts, TemporaryDirectory } from "@kvorum/testkit";
import type { Page } from "playwright-core";
import { openTab, settled, skipWithoutBrowser } from "../testing/browser.ts";
import { ConsoleCluster } from "../testing/console-cluster.ts";
import { Network } from "../testing/dialogs/network.ts";
import { CATALOG_FLAGS } from "../testing/sample-catalog.ts";
import { pages } from "./index.ts";

const STEP_MS = 11_000;

describe("every page", { skip: skipWithoutBrowser }, () => {
  const directory = TemporaryDirectory.create({ name: "freshness" });
  const fixture = ConsoleCluster.forSuite(
    [
      ...CATALOG_FLAGS,
      `--backup-url=${directory.path}/archive`,
      "--backup-verify-interval=0",
      `--audit-log-path=${directory.path}/audit.log`,
      "--usage-tracking",
      "--auto-defrag",
    ],
    1,
  );
  let page: Page;
  let faults: readonly string[];
  let network: Network;
  before(async () => {
    ({ page, faults } = await openTab(fixture.browser, fixture.url("leases"), {}));
    network = await Network.install(page);
    await page.reload();
    // Otherwise each of doctor's runs observes the cluster for five seconds.
    await page.route("**/api/v1/doctor?*", (route) =>
      route.fulfill({ json: { findings: [], checks } }),
    );
  });
  after(() => directory.remove());

  const checks: object[] = [];
  const put = (key: string) => fixture.put({ [key]: "" }).then(() => key);
  const addLearner = async () => {
    const body = { peerURLs: [`http://127.0.0.1:${(await freePorts(1))[0]}`], isLearner: true };
    type Added = { member: { ID: string } };
    const { member } = await fixture.api<Added>("POST", "rpc/cluster/member/add", body);
    return BigInt(member.ID).toString(16);
  };

  /** What another client does, and the text that the page must then show. */
  const changes: { readonly [id: string]: () => Promise<string | RegExp> } = {
    overview: async () => `Revision${await fixture.put({ overview: "" })}`,
    access: () =>
      fixture
        .api("POST", "rpc/auth/user/add", { name: "newcomer", password: "p" })
        .then(() => "newcomer"),
    keys: () => put("added-key"),
    changes: () => put("changed-key"),
    leases: async () => (await fixture.api<{ lease: string }>("POST", "leases?ttl=1h")).lease,
    services: () =>
      fixture.api("PUT", "services/added/a", { address: "10.0.0.1:80" }).then(() => "added"),
    async backups() {
      await put("archived");
      const { revision } = await fixture.api<{ revision: number }>("POST", "backups");
      return `Archived revision${revision}`;
    },
    maintenance: addLearner,
    async callers() {
      for (let i = 0; i < 3; i++) await fixture.api("POST", "leases?ttl=1h");
      return /B\/s\d+[3-9]$/;
    },
    async doctor() {
      checks.push({ id: "a", title: "Added check", status: "ok", skipped: [] });
      return "Added check";
    },
    audit: () => put("audited-key"),
  };

  for (const { id, title } of pages) {
    test(id, async () => {
      const change = changes[id];
      assert.ok(change, `add a change for the page ${id}`);
      await page.getByRole("link", { name: title, exact: true }).click();
      await page.getByRole("heading", { name: title, level: 1 }).waitFor();
      await settled(page);
      const main = page.locator("main");
      await network.advanceUntil(main.getByText(await change()), "visible", STEP_MS);
      // A part that has no data yet reports its own error.
      const unloaded = main.locator(".loading, [role=alert]").or(main.getByText("Observing"));
      await network.advanceUntil(unloaded, "hidden", STEP_MS);

      const notice = page.locator(".data-notice");
      await network.set("silent");
      await network.advanceUntil(notice.getByText("Cannot reach this member"), "visible", STEP_MS);
      assert.match(await notice.innerText(), /last read on/);
      assert.equal(await main.getByRole("alert").count(), 1);
      assert.equal(await page.getByTitle("Member is connected").count(), 0);
      await network.set("up");
      await network.advanceUntil(notice, "hidden", STEP_MS);
      assert.deepEqual(faults, []);
    });
  }

  test("a button reports that it is waiting, and then that there was no response", async () => {
    const { lease } = await fixture.api<{ lease: string }>("POST", "leases?ttl=1h");
    await page.goto(fixture.url(`leases?filter=${lease}`));
    await page.getByRole("button", { name: `Actions for ${lease}` }).click();
    await network.set("silent");
    await page.getByRole("menuitem", { name: "Renew" }).click();
    await network.advanceUntil(page.getByText("Renewing the lease"));
    await network.advanceUntil(page.getByText(/No response within.*may have been applied/));
  });

  test("a page is out of date if only its own requests fail", async () => {
    await page.goto(fixture.url("access"));
    await settled(page);
    await page.route("**/api/v1/auth", (route) => route.fulfill({ status: 500, body: "broken" }));
    await network.advanceUntil(page.getByText("This page is out of date"));
  });
});
