/** npm run screenshots: captures the console on a three-member cluster with sample data. */

import { mkdirSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { repositoryRoot, TemporaryDirectory } from "@kvorum/testkit";
import type { Page } from "playwright-core";
import { DESKTOP, openTab, settled, skipWithoutBrowser, WIDTHS } from "../browser.ts";
import { ConsoleCluster, ROOT } from "../console-cluster.ts";
import { CATALOG_FLAGS, loadSampleCatalog } from "../sample-catalog.ts";
import { loadSampleData } from "./sample-data.ts";
import { type View, views } from "./views.ts";

const USAGE = `usage: npm run screenshots [-- [--all DIRECTORY] [VIEW]...]

Regenerates docs/images. With --all, writes each view at four widths in both themes instead.
Views: ${views.map(({ name }) => name).join(", ")}`;

const options = { all: { type: "string" }, help: { type: "boolean" } } as const;
const { values, positionals } = parseArgs({ options, allowPositionals: true });
if (values.help || positionals.some((name) => !views.some((view) => view.name === name))) {
  console.error(USAGE);
  process.exit(values.help ? 0 : 2);
}
if (skipWithoutBrowser) throw new Error(skipWithoutBrowser);

const folder = resolve(
  process.env["INIT_CWD"] ?? "",
  values.all ?? join(repositoryRoot, "docs/images"),
);
const fixture = new ConsoleCluster();
const backups = TemporaryDirectory.create({ name: "backups" });

async function withView(
  view: View,
  viewport: typeof DESKTOP,
  capture: (page: Page) => Promise<void>,
) {
  const { page, faults } = await openTab(fixture.browser, fixture.url(view.path), {
    viewport,
    user: ROOT,
  });
  await settled(page);
  await view.prepare?.(page, fixture);
  await settled(page);
  await page.mouse.move(0, 0);
  await capture(page);
  await page.close();
  if (faults.length > 0) throw new Error(`${view.name}: ${faults.join("\n")}`);
}

async function captureForDocs(view: View): Promise<void> {
  await withView(view, DESKTOP, async (page) => {
    await page.emulateMedia({ colorScheme: view.inDocs! });
    // WebP is a third of the size of PNG, and Playwright offers it only through the DevTools protocol.
    const devTools = await page.context().newCDPSession(page);
    const { data } = await devTools.send("Page.captureScreenshot", { format: "webp", quality: 85 });
    writeFileSync(join(folder, `console-${view.name}.webp`), data, "base64");
  });
}

async function captureVariants(view: View): Promise<void> {
  await withView(view, DESKTOP, async (page) => {
    for (const width of WIDTHS) {
      await page.setViewportSize({ ...DESKTOP, width });
      for (const colorScheme of ["light", "dark"] as const) {
        await page.emulateMedia({ colorScheme });
        await page.screenshot({ path: join(folder, `${view.name}-${width}-${colorScheme}.png`) });
      }
    }
  });
}

try {
  mkdirSync(folder, { recursive: true });
  await fixture.start([
    ...CATALOG_FLAGS,
    "--auto-defrag",
    "--auto-space-recovery",
    `--backup-url=${backups.path}`,
  ]);
  await loadSampleData(fixture);
  await loadSampleCatalog(fixture);
  await fixture.enableAuth();
  for (const view of views) {
    if (positionals.length > 0 && !positionals.includes(view.name)) continue;
    if (values.all !== undefined) await captureVariants(view);
    else if (view.inDocs !== undefined) await captureForDocs(view);
  }
  console.log(`wrote the screenshots to ${folder}`);
} finally {
  await fixture.stop();
  backups.remove();
}
