import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, test } from "node:test";
import { assertAccessible, skipWithoutBrowser } from "../../testing/browser.ts";
import { ConsoleCluster } from "../../testing/console-cluster.ts";

describe("the callers page", { skip: skipWithoutBrowser }, () => {
  const file = join(tmpdir(), `kvorum-limits-${process.pid}.yml`);
  writeFileSync(file, "mode: enforce\nprefixes: [{prefix: team/, max-keys: 2, max-bytes: 1KiB}]\n");
  after(() => rmSync(file));
  const fixture = ConsoleCluster.forSuite([`--limits-file=${file}`]);

  test("shows the callers, the quotas and an invalid file", async (t) => {
    for (const name of ["a", "b", "c"]) await fixture.fetch("PUT", `keys/team/${name}`, "1");
    const page = await fixture.open(t, "callers");
    await page.getByRole("row", { name: /team\/ 2 of 2/ }).waitFor();
    await page.getByRole("row", { name: /127\.0\.0\.1.* 1 over max-keys/ }).waitFor();
    writeFileSync(file, "mode: enforce\nprefix: <b>\n");
    await page.getByText('line 2: unknown field "prefix"').waitFor();
    await assertAccessible(page);
  });

  test("a busy caller fits a narrow screen", async (t) => {
    await fixture.fetch("PUT", "keys/a", "1");
    const page = await fixture.open(t, "callers");
    await page.setViewportSize({ width: 360, height: 800 });
    const json = await (
      await page.request.get(new URL("../api/v1/callers", page.url()).href)
    ).json();
    const lastLimit = "read-bytes-per-second";
    Object.assign(json.callers[0], { readsPerSecond: 4998.7, writesPerSecond: 8412.3, lastLimit });
    await page.route("**/api/v1/callers*", (route) => route.fulfill({ json }));
    await page.getByText(lastLimit).waitFor();
    const { x, width } = (await page.getByRole("table", { name: "Callers" }).boundingBox())!;
    assert.ok(x + width <= 360 - x);
  });
});
