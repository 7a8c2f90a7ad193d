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
    await page.getByRole("row", { name: /127\.0\.0\.1.* 1 max-keys/ }).waitFor();
    writeFileSync(file, "mode: enforce\nprefix: <b>\n");
    await page.getByText('line 2: unknown field "prefix"').waitFor();
    await assertAccessible(page);
  });
});
