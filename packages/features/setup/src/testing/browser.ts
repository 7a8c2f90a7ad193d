/** Chromium with the certificate store of a given home directory. */

import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { findProgram, HANG_LIMIT_MS } from "@kvorum/testkit";
import { chromium } from "playwright-core";

/** Opens the console, waits for `expected` to appear, and returns the page's text. */
export async function openConsole(home: string, origin: string, expected: string): Promise<string> {
  const profile = join(home, "chromium");
  // A headless browser cannot ask the user which client certificate to send.
  const exceptions = {
    auto_select_certificate: { [`${origin},*`]: { setting: { filters: [{}] } } },
  };
  mkdirSync(join(profile, "Default"), { recursive: true });
  const preferences = { profile: { content_settings: { exceptions } } };
  writeFileSync(join(profile, "Default/Preferences"), JSON.stringify(preferences));
  const browser = await chromium.launchPersistentContext(profile, {
    executablePath: findProgram("chromium")!,
    chromiumSandbox: process.getuid?.() !== 0,
    args: ["--disable-gpu", "--disable-quic"],
    env: { HOME: home, PATH: process.env["PATH"] ?? "" },
  });
  try {
    browser.setDefaultTimeout(HANG_LIMIT_MS);
    const page = await browser.newPage();
    await page.goto(`${origin}/console/`);
    await page.getByText(expected).first().waitFor();
    return await page.locator("body").innerText();
  } finally {
    await browser.close();
  }
}
