/** Filters, sorting and paging cover a whole list. The drill uses the sizes that the manual states. */

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { IS_DRILL } from "@kvorum/base/testing";
import type { Page } from "playwright-core";
import { skipWithoutBrowser } from "../testing/browser.ts";
import { ConsoleCluster } from "../testing/console-cluster.ts";

const LEASES = IS_DRILL ? 20_000 : 120;
const INSTANCES = IS_DRILL ? 5000 : 260;

const firstRow = (page: Page, text: string | RegExp) =>
  page.locator("tbody tr:first-child", { hasText: text }).waitFor();
const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
const padded = (number: number) => String(number).padStart(5, "0");

describe("long lists", { skip: skipWithoutBrowser }, () => {
  const fixture = ConsoleCluster.forSuite(["--enable-catalog"]);

  test("leases and locks, on a follower", async (t) => {
    const leader = await fixture.leader();
    fixture.member = fixture.cluster.up.find((member) => member !== leader)!;
    const [shortest, longest] = [LEASES - 30, LEASES - 40];
    const hold = async (index: number) => {
      const ttl = index === shortest ? "20m" : index === longest ? "9h" : "2h";
      await fixture.api("POST", `locks/job/${padded(index)}?ttl=${ttl}`);
    };
    for (let start = 0; start < LEASES; start += 40)
      await Promise.all(Array.from({ length: 40 }, (_, index) => hold(start + index)));

    const page = await fixture.open(t, "leases");
    // The catalog's health checkers have leases too.
    await page.getByLabel("Filter").fill("job/");
    await page.getByText(`Page 1 of ${Math.ceil(LEASES / 50)}`).waitFor();
    await button(page, "Time left").click();
    await firstRow(page, `job/${padded(shortest)}/`);
    await button(page, "Time left").click();
    await firstRow(page, `job/${padded(longest)}/`);

    await button(page, "Next page").focus();
    for (const number of [2, 3]) {
      await page.keyboard.press("Enter");
      await page.getByText(`Page ${number} of`).waitFor();
    }
    assert.equal(await page.evaluate(() => document.activeElement!.ariaLabel), "Next page");
    await page.reload();
    await page.getByText("Page 3 of").waitFor();
    await button(page, "First page").click();
    await page.getByText("Page 1 of").waitFor();
    await page.getByLabel("Go to page").fill("2");
    await page.keyboard.press("Enter");
    await page.getByText("Page 2 of").waitFor();
    assert.ok((await page.locator("thead").boundingBox())!.y >= 0);

    await page.getByLabel("Filter").fill(`JOB/${padded(LEASES - 1)}`);
    await page.getByText("1 lease", { exact: true }).waitFor();
    await firstRow(page, `job/${padded(LEASES - 1)}/`);
    await page.getByRole("tab", { name: "Locks and elections" }).click();
    await page.getByRole("heading", { name: `job/${padded(LEASES - 1)}` }).waitFor();
    await page.getByLabel("Filter").fill("");
    await button(page, "Next page").click();
    await page.getByRole("heading", { name: `job/${padded(50)}` }).waitFor();
  });

  test("the instances of a service", async (t) => {
    const register = (index: number) =>
      fixture.api("PUT", `services/web/web-${padded(index)}`, { address: `10.0.0.1:${index + 1}` });
    for (let start = 0; start < INSTANCES; start += 20)
      await Promise.all(Array.from({ length: 20 }, (_, index) => register(start + index)));
    await fixture.api("PUT", `services/web/web-${padded(230)}/drain`);
    const page = await fixture.open(t, "services?service=web");
    await button(page, "Instance").click();
    await button(page, "Instance").click();
    await firstRow(page, `web-${padded(INSTANCES - 1)}`);
    await page.getByLabel("Filter instances").fill("drained");
    await firstRow(page, `web-${padded(230)}`);
    assert.equal(await page.locator("tbody tr").count(), 1);
  });
});
