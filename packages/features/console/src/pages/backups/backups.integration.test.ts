/** The Backups page of a member that writes an encrypted archive to an S3 server. */

import assert from "node:assert/strict";
import { execFile, execFileSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { delimiter, join } from "node:path";
import { after, before, describe, type TestContext, test } from "node:test";
import { promisify } from "node:util";
import { Seaweed } from "@kvorum/archive/testing";
import {
  kvorumServer,
  MemberProcess,
  repositoryRoot,
  skipWithout,
  TemporaryDirectory,
} from "@kvorum/testkit";
import type { Browser } from "playwright-core";
import { assertAccessible, launchBrowser, openTab } from "../../testing/browser.ts";

describe("the Backups page", { skip: skipWithout("chromium", "weed", "age-keygen") }, () => {
  let browser: Browser;
  const directory = TemporaryDirectory.create({ name: "backups" });
  before(async () => {
    browser = await launchBrowser();
  });
  after(async () => {
    await browser.close();
    directory.remove();
  });

  async function open(t: TestContext, flags: readonly string[]) {
    const member = await MemberProcess.start({ command: kvorumServer()!, flags });
    const { page, faults } = await openTab(browser, `${member.clientUrl}/console/backups`, {});
    t.after(async () => {
      await page.close();
      await member.dispose();
      assert.deepEqual(faults, []);
    });
    const click = (name: string) => page.getByRole("button", { name, exact: true }).first().click();
    return { member, page, click };
  }

  test("the copied command restores an encrypted archive from the member's S3 server", async (t) => {
    await using server = await Seaweed.start();
    const identity = join(directory.path, "my key.txt");
    execFileSync("age-keygen", ["-o", identity], { stdio: "pipe" });
    const recipient = execFileSync("age-keygen", ["-y", identity], { encoding: "utf8" }).trim();
    const { member, page, click } = await open(t, [
      `--backup-url=s3://${server.bucket}/it's`,
      `--backup-age-recipient=${recipient}`,
      "--backup-verify-interval=0",
      ...server.flags,
    ]);
    await fetch(`${member.clientUrl}/api/v1/keys/greeting`, { method: "PUT", body: "hello" });
    await click("Back up now");
    await click("Back up");
    await click("Restore command for revision 2");
    await page.getByRole("dialog").getByText("new one-member cluster").waitFor();
    const restored = await MemberProcess.prepare({ command: kvorumServer()! });
    t.after(() => restored.dispose());
    await page.getByLabel("Age identity file").fill(identity);
    await page.getByLabel("Data directory").fill(restored.dataDirectory);
    await assertAccessible(page);
    await page.context().grantPermissions(["clipboard-read", "clipboard-write"]);
    await click("Copy command");
    await page.getByText("Copied the command").waitFor();
    const command = await page.evaluate(() => navigator.clipboard.readText());
    assert.equal(command, await page.locator("dialog pre").first().textContent());
    // Without this flag, the command would contact AWS.
    assert.ok(command.includes(`--backup-s3-endpoint=${server.settings.endpoint} `));

    const PATH = [join(repositoryRoot, "bin"), process.env["PATH"]].join(delimiter);
    await promisify(execFile)("sh", ["-c", command], { cwd: directory.path, env: { PATH } });
    await restored.start();
    const response = await fetch(`${restored.clientUrl}/api/v1/keys/greeting`);
    assert.equal(await response.text(), "hello");
  });

  test("while S3 hangs, the page gives the reason, and Back up now times out", async (t) => {
    const server = createServer((socket) => socket.on("error", () => {}).resume());
    await once(server.listen(0, "127.0.0.1"), "listening");
    t.after(() => void server.close());
    const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const { page, click } = await open(t, [
      "--backup-url=s3://bucket",
      "--backup-segment-interval=100ms",
      `--backup-s3-endpoint=${endpoint}`,
      `--backup-s3-credentials-command=echo '{"AccessKeyId":"a","SecretAccessKey":"b"}'`,
    ]);
    await page.clock.install();
    await page.reload();
    await page.getByText(`check that ${endpoint} responds`).waitFor();
    await click("Back up now");
    await Promise.all([page.waitForRequest((one) => one.method() === "POST"), click("Back up")]);
    await page.clock.fastForward(60_000);
    await page.getByRole("dialog").getByText("The snapshot has not been archived").waitFor();
    await click("Cancel");
    await page.getByText("The archive cannot be read").waitFor();
  });

  test("an unreadable archive is not called empty", async (t) => {
    const archive = join(directory.path, "archive");
    mkdirSync(archive);
    const { member, page } = await open(t, [
      `--backup-url=${archive}`,
      "--backup-segment-interval=1h",
      "--backup-verify-interval=0",
    ]);
    await fetch(`${member.clientUrl}/api/v1/backups`, { method: "POST" });
    for (const file of readdirSync(archive, { recursive: true, encoding: "utf8" }))
      if (file.endsWith(".json")) writeFileSync(join(archive, file), "damaged");
    await page.reload();
    await page.getByText("No restorable range was found").waitFor();
    await page.getByText("Some points cannot be restored").first().waitFor();
  });
});
