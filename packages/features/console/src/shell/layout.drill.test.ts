/** Every view fits every width, and its controls can be reached with the Tab key. */

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { DESKTOP, settled, skipWithoutBrowser, WIDTHS } from "../testing/browser.ts";
import { ConsoleCluster, ROOT } from "../testing/console-cluster.ts";
import { CATALOG_FLAGS, loadSampleCatalog } from "../testing/sample-catalog.ts";
import { loadSampleData } from "../testing/screenshots/sample-data.ts";
import { views } from "../testing/screenshots/views.ts";

/** Returns the controls that need horizontal scrolling, or that the keyboard cannot reach. */
function unreachableControls(): string[] {
  const root = document.querySelector("dialog[open]") ?? document.querySelector("main")!;
  return [...root.querySelectorAll<HTMLElement>("button, a, input, select, summary")]
    .filter((control) => control.checkVisibility())
    .filter((control) => {
      // Arrow keys move within these widgets. The permission matrix scrolls by design.
      if (control.closest("[role=tablist], [role=tree], [role=listbox], .access-matrix"))
        return false;
      const { left, right } = control.getBoundingClientRect();
      const limit = control.closest(".table")?.getBoundingClientRect().right ?? innerWidth;
      return control.tabIndex < 0 || left < 0 || right > limit + 1;
    })
    .map((control) => control.outerHTML.slice(0, 120));
}

describe("layout", { skip: skipWithoutBrowser }, () => {
  const fixture = ConsoleCluster.forSuite([...CATALOG_FLAGS, "--auto-defrag"]);

  test("every view", async (t) => {
    await loadSampleData(fixture);
    await loadSampleCatalog(fixture);
    await fixture.enableAuth();
    for (const view of views) {
      await t.test(view.name, async (t) => {
        const page = await fixture.open(t, view.path, { user: ROOT });
        await settled(page);
        // These two wait for a backup and for traffic.
        if (!["backups", "overview"].includes(view.name)) await view.prepare?.(page, fixture);
        for (const width of WIDTHS) {
          await page.setViewportSize({ ...DESKTOP, width });
          await settled(page);
          await page.waitForFunction(() => {
            const main = document.querySelector("main")!;
            return main.scrollWidth <= main.clientWidth;
          });
          assert.deepEqual(await page.evaluate(unreachableControls), [], `${width} px`);
        }
      });
    }
  });
});
