import assert from "node:assert/strict";
import { before, describe, test } from "node:test";
import type { Page } from "playwright-core";
import { assertAccessible, PHONE, skipWithoutBrowser } from "../../testing/browser.ts";
import { ConsoleCluster } from "../../testing/console-cluster.ts";
import { CATALOG_FLAGS, loadSampleCatalog } from "../../testing/sample-catalog.ts";

const row = (page: Page, text: string) => page.getByRole("row").filter({ hasText: text });

describe("the Services page", { skip: skipWithoutBrowser }, () => {
  const fixture = ConsoleCluster.forSuite(CATALOG_FLAGS);
  before(() => loadSampleCatalog(fixture));

  test("says why an instance is unhealthy, and follows its recovery", async (t) => {
    const page = await fixture.open(t, "services");
    await row(page, "checkout").getByText("cannot reach the orders database").waitFor();
    await assertAccessible(page);
    await page.getByRole("link", { name: "checkout" }).click();
    await row(page, "checkout-2").getByText("check ready is critical: cannot reach").waitFor();
    await page.getByRole("link", { name: "checkout-2" }).click();
    await page.getByRole("dialog").getByText("Not listed").waitFor();
    await assertAccessible(page);
    await page.keyboard.press("Escape");
    await fixture.api("POST", "services/checkout/checkout-2/beat");
    await page.getByText("3 of 3 instances listed").waitFor();
  });

  test("drains, resumes and deregisters an instance whose names contain markup", async (t) => {
    const id = "<img src=x> ?#%";
    const path = `services/odd%20name/${encodeURIComponent(id)}`;
    await fixture.api("PUT", path, { address: "a:1" });
    const page = await fixture.open(t, "services?service=odd%20name", { viewport: PHONE });
    const choose = async (name: string) => {
      await page.getByRole("button", { name: `Actions for ${id}` }).click();
      await page.getByRole("menuitem", { name }).click();
    };
    await choose("Drain");
    await page.getByLabel("Reason").fill("<b>upgrade</b>");
    await page.keyboard.press("Enter");
    await row(page, id).getByText("drained: <b>upgrade</b>").waitFor();
    await page.getByText("No instance is listed").waitFor();
    await assertAccessible(page);
    await choose("Resume");
    await page.getByText("1 of 1 instance listed").waitFor();
    await choose("Deregister");
    await page.getByRole("button", { name: "Deregister" }).click();
    await page.getByText("This service has no instances").waitFor();
  });

  test("resumes a node, filters, and shows an imported data center read-only", async (t) => {
    const page = await fixture.open(t, "services?tab=nodes");
    await row(page, "search-2").getByText("drained: kernel upgrade").waitFor();
    await page.getByRole("button", { name: "Resume search-2" }).click();
    await page.getByRole("tab", { name: "Services" }).click();
    await page.getByLabel("Filter").fill("GRPC");
    await row(page, "search").getByText("2 of 2").waitFor();
    assert.equal(await page.getByRole("row").count(), 2);
    await page.getByLabel("Filter").fill("");
    await page.getByLabel("Data center").selectOption("us-east");
    await page.getByRole("link", { name: "billing" }).click();
    await page.getByText("1 of 1 instance listed in us-east").waitFor();
    assert.equal(await page.getByRole("button", { name: /^Actions/ }).count(), 0);
  });
});
