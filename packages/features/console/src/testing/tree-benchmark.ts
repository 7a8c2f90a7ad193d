/** The browser's part of the benchmark scenario "console". */

import { launchBrowser, openTab } from "./browser.ts";

/** Three rows per frame, which simulates fast scrolling with a mouse wheel. */
const SCROLL_PIXELS_PER_FRAME = 90;

export interface TreeTimes {
  /** From navigation, with an empty cache, until the first level is painted. */
  readonly loadMs: number;
  /** From the click on a prefix until its first keys are painted. */
  readonly openMs: number;
  /** The intervals between frames while scrolling through that prefix. */
  readonly frameMs: readonly number[];
  readonly scrolledRows: number;
  /** The CPU time of the page's main thread per frame, which other processes do not distort. */
  readonly frameCpuMs: number;
}

/**
 * Opens the first prefix of the tree and scrolls through it.
 * @param during - wraps the measurement, so that the caller can exclude the browser's startup.
 */
export async function measureTree(
  clientUrl: string,
  durationMs: number,
  during: (measure: () => Promise<TreeTimes>) => Promise<TreeTimes>,
): Promise<TreeTimes> {
  const browser = await launchBrowser();
  try {
    // Start the renderer process with a URL that loads none of the console's files.
    const { page } = await openTab(browser, `${clientUrl}/version`, {});
    const devTools = await page.context().newCDPSession(page);
    await devTools.send("Performance.enable", { timeDomain: "threadTicks" });
    const cpuMs = async () => {
      const { metrics } = await devTools.send("Performance.getMetrics");
      return 1000 * metrics.find(({ name }) => name === "TaskDuration")!.value;
    };
    return await during(async () => {
      await page.goto(`${clientUrl}/console/keys`, { waitUntil: "commit" });
      const opening = await page.evaluate(openPrefix);
      const startCpuMs = await cpuMs();
      const scrolling = await page.evaluate(scroll, { durationMs, step: SCROLL_PIXELS_PER_FRAME });
      const frameCpuMs = ((await cpuMs()) - startCpuMs) / scrolling.frameMs.length;
      return { ...opening, ...scrolling, frameCpuMs };
    });
  } finally {
    await browser.close();
  }
}

/** Runs in the page. */
async function openPrefix() {
  const frame = () => new Promise<number>(requestAnimationFrame);
  const painted = async (selector: string) => {
    const deadline = performance.now() + 60_000;
    while (document.querySelector(selector) === null) {
      if ((await frame()) > deadline) throw new Error(`${selector} did not appear`);
    }
    await frame();
    return document.querySelector<HTMLElement>(selector)!;
  };
  const prefix = await painted("[role=treeitem][aria-expanded=false]");
  const loadMs = performance.now();
  prefix.click();
  await painted("[role=treeitem] > .tree-size");
  return { loadMs, openMs: performance.now() - loadMs };
}

/** Runs in the page. */
async function scroll({ durationMs, step }: { durationMs: number; step: number }) {
  const frame = () => new Promise<number>(requestAnimationFrame);
  const tree = document.querySelector("[role=tree]")!;
  const rowHeight = tree.querySelector("[role=treeitem]")!.clientHeight;
  const frameMs: number[] = [];
  const start = await frame();
  for (let last = start; last < start + durationMs;) {
    tree.scrollTop += step;
    const now = await frame();
    frameMs.push(now - last);
    last = now;
  }
  return { frameMs, scrolledRows: Math.round(tree.scrollTop / rowHeight) };
}
