/** Drives the console in Chromium. All tabs of a process share one browser. */

import assert from "node:assert/strict";
import { findProgram, skipWithout } from "@kvorum/testkit";
import axe from "axe-core";
import { type Browser, chromium, type Page, type Request } from "playwright-core";

export const skipWithoutBrowser = skipWithout("chromium");

export const DESKTOP = { width: 1360, height: 850 };
export const PHONE = { width: 360, height: 800 };
/** Every view must fit these widths. The sidebar appears above 1,000 pixels. */
export const WIDTHS = [360, 800, 1001, 1280];

/** Generous, because tests also run on loaded machines. */
const ACTION_TIMEOUT_MS = 45_000;

/** Leads to 127.0.0.1. Unlike that address, it is not a secure context, like most internal hosts. */
export const NAMED_HOST = "console.kvorum.test";

export function launchBrowser(): Promise<Browser> {
  return chromium.launch({
    executablePath: findProgram("chromium")!,
    chromiumSandbox: process.getuid?.() !== 0,
    // Playwright's defaults already turn off updates, sync and other background traffic.
    args: ["--disable-gpu", "--disable-quic", `--host-resolver-rules=MAP ${NAMED_HOST} 127.0.0.1`],
  });
}

export interface TabOptions {
  readonly viewport?: { width: number; height: number };
  readonly colorScheme?: "light" | "dark";
  /** The password of a reverse proxy. */
  readonly httpCredentials?: { username: string; password: string };
  /** Signs in with these credentials. */
  readonly user?: { readonly name: string; readonly password: string };
}

export interface Tab {
  readonly page: Page;
  /** Uncaught exceptions, CSP violations, native dialogs and requests to other origins. */
  readonly faults: readonly string[];
}

export async function openTab(browser: Browser, url: string, options: TabOptions): Promise<Tab> {
  const { viewport = DESKTOP, colorScheme = "light", user, ...context } = options;
  const page = await browser.newPage({
    viewport,
    colorScheme,
    reducedMotion: "reduce",
    ...context,
  });
  page.setDefaultTimeout(ACTION_TIMEOUT_MS);
  const faults: string[] = [];
  page.on("pageerror", (error) => faults.push(error.stack ?? error.message));
  page.on("console", (message) => {
    const isFailedRequest = message.text().startsWith("Failed to load resource");
    if (message.type() === "error" && !isFailedRequest) faults.push(message.text());
  });
  page.on("dialog", (dialog) => {
    if (dialog.type() !== "beforeunload") faults.push(`native dialog: ${dialog.message()}`);
    void dialog.accept();
  });
  page.on("request", (request) => {
    const { origin, protocol } = new URL(request.url());
    if (protocol !== "data:" && origin !== new URL(url).origin) faults.push(request.url());
  });
  await load(page, url);
  if (user !== undefined) await signIn(page, user);
  return { page, faults };
}

/**
 * Chromium aborts its requests if the host gains or loses an address, as it does when a concurrent
 * test creates network namespaces. A page whose scripts were aborted stays empty, so load it again.
 */
async function load(page: Page, url: string): Promise<void> {
  let wasAborted = false;
  const onFailed = (request: Request) => {
    wasAborted ||= request.failure()?.errorText === "net::ERR_NETWORK_CHANGED";
  };
  page.on("requestfailed", onFailed);
  try {
    await page.goto(url);
  } catch (error) {
    if (!wasAborted) throw error;
  } finally {
    page.off("requestfailed", onFailed);
  }
  if (wasAborted) await load(page, url);
}

export async function signIn(page: Page, user: NonNullable<TabOptions["user"]>): Promise<void> {
  await page.getByLabel("User name").fill(user.name);
  await page.getByLabel("Password", { exact: true }).fill(user.password);
  await page.getByRole("button", { name: "Sign in" }).click();
  await page.getByRole("dialog", { name: "Sign in" }).waitFor({ state: "detached" });
}

/** Waits until the page has a heading and nothing is loading. */
export async function settled(page: Page): Promise<void> {
  await page.waitForFunction(
    () => document.querySelector("h1") !== null && document.querySelector(".loading") === null,
  );
}

/** Fails if axe finds a serious or critical violation in the light or the dark theme. */
export async function assertAccessible(page: Page): Promise<void> {
  // Unlike a script element, `evaluate` is not subject to the content security policy.
  if (await page.evaluate(() => !("axe" in globalThis))) await page.evaluate(axe.source);
  for (const colorScheme of ["dark", "light"] as const) {
    await page.emulateMedia({ colorScheme });
    const findings = await page.evaluate(async (isColorOnly) => {
      const { violations } = await (globalThis as unknown as { axe: typeof axe }).axe.run({
        resultTypes: ["violations"],
        preload: false,
        ...(isColorOnly && { runOnly: ["color-contrast", "link-in-text-block"] }),
      });
      return violations
        .filter(({ impact }) => impact === "serious" || impact === "critical")
        .flatMap(({ id, nodes }) =>
          nodes.map((node) => `${id}: ${node.html} ${node.failureSummary}`),
        );
    }, colorScheme === "dark");
    assert.deepEqual(findings, [], `axe, ${colorScheme} theme`);
  }
}
