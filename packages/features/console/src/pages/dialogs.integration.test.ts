/** Runs every dialog through the same situations. The tests share a cluster and a tab. */

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { TemporaryDirectory } from "@kvorum/testkit";
import type { Locator, Page } from "playwright-core";
import { openTab, skipWithoutBrowser } from "../testing/browser.ts";
import { ConsoleCluster } from "../testing/console-cluster.ts";
import { accessScenarios } from "../testing/dialogs/access.ts";
import { clusterScenarios } from "../testing/dialogs/cluster.ts";
import { keyScenarios } from "../testing/dialogs/keys.ts";
import { leaseScenarios } from "../testing/dialogs/leases.ts";
import { Network } from "../testing/dialogs/network.ts";
import type { Context, Opened, Scenarios } from "../testing/dialogs/scenario.ts";
import { serviceScenarios } from "../testing/dialogs/services.ts";
import { CATALOG_FLAGS } from "../testing/sample-catalog.ts";
import { DIALOG_IDS, type DialogId } from "../ui/dialogs/ids.ts";

const scenarios: Scenarios = {
  ...clusterScenarios,
  ...accessScenarios,
  ...leaseScenarios,
  ...serviceScenarios,
  ...keyScenarios,
};

/** Longer than the timeout of any dialog. */
const LONG_WAIT_MS = 11 * 60_000;

interface Run extends Opened {
  readonly dialog: Locator;
  readonly submit: Locator;
  /** The text in the fields that the scenario has filled in, by label. */
  readonly typed: ReadonlyMap<string, string>;
}

describe("every dialog", { skip: skipWithoutBrowser }, () => {
  const archive = TemporaryDirectory.create({ name: "backups" });
  const fixture = ConsoleCluster.forSuite([
    ...CATALOG_FLAGS,
    "--strict-reconfig-check=false",
    `--backup-url=${archive.path}`,
    "--backup-verify-interval=0",
  ]);
  let page: Page;
  let faults: readonly string[];
  let network: Network;
  let runs = 0;
  before(async () => {
    ({ page, faults } = await openTab(fixture.browser, fixture.url("leases"), {}));
    network = await Network.install(page);
  });
  after(() => archive.remove());

  /** Opens the dialog, and cleans up after `check`. */
  async function withDialog(id: DialogId, check: (run: Run) => Promise<void>): Promise<void> {
    const scenario = scenarios[id];
    assert.ok(scenario, `add a scenario for ${id} to testing/dialogs`);
    await using cleanUps = new AsyncDisposableStack();
    const typed = new Map<string, string>();
    const topmost = page.getByRole("dialog").last();
    const context: Context = {
      fixture,
      page,
      name: `run${++runs}`,
      visit: async (path) => void (await page.goto(fixture.url(path))),
      async click(name) {
        const scope = (await topmost.count()) > 0 ? topmost : page;
        await scope.getByRole("button", { name, exact: true }).first().click();
      },
      async choose(subject, name) {
        await page.getByRole("button", { name: `Actions for ${subject}`, exact: true }).click();
        await page.getByRole("menuitem", { name }).click();
      },
      async fill(label, text) {
        await topmost.getByLabel(label, { exact: true }).fill(text);
        if (text !== "" && !/^Type .+ to confirm$/.test(label)) typed.set(label, text);
      },
      defer: (cleanUp) => cleanUps.defer(async () => void (await cleanUp())),
    };
    const knownFaults = faults.length;
    const opened = await scenario(context);
    const dialog = page.locator(`:not(.dialog-delayed) > [data-dialog=${id}]`);
    const submit = dialog.locator("button[type=submit]");
    await dialog.waitFor();
    if ((opened.kind ?? "write") === "write") await submit.and(page.locator(":enabled")).waitFor();
    await check({ ...opened, dialog, submit, typed });
    assert.deepEqual(faults.slice(knownFaults), []);
  }

  const assertNoSuccess = async () =>
    assert.deepEqual(await page.locator(".toast.tone-success").allInnerTexts(), []);

  async function whenMemberIsGone({ kind, dialog, submit }: Run): Promise<void> {
    const notice = dialog.getByText("This may be out of date");
    await network.set("down");
    await network.advanceUntil(notice);
    if (kind !== "view") {
      await submit.click();
      // The clock advances in steps, so the timeout can precede the last retry.
      const reason = /Cannot reach the member|No response within/;
      await network.advanceUntil(dialog.getByRole("alert").getByText(reason));
      await assertNoSuccess();
    }
    await network.set("up");
    await network.advanceUntil(notice, "hidden");
  }

  /** The dialog cannot poll between the change and the submit, so only its check can notice. */
  async function whenStateChanged({ kind, dialog, submit, change }: Run): Promise<void> {
    assert.ok(change, "the scenario needs a change");
    await network.set("paused");
    const { acceptedWrites } = await network.read();
    const text = await change();
    if (kind !== "view") await submit.click();
    await network.set("up");
    if (kind !== "view")
      await dialog.getByText(/Nothing was \w+, because .* (changed|moved)/).waitFor();
    await network.advanceUntil(dialog.getByText(text));
    assert.equal((await network.read()).acceptedWrites, acceptedWrites);
  }

  async function whenResponseIsLost({ dialog, submit }: Run): Promise<void> {
    const report = dialog.getByRole("alert").filter({ hasText: "may have been applied" });
    const { attemptedWrites } = await network.read();
    await network.set("hang");
    await submit.click();
    await network.until((state) => state.attemptedWrites > attemptedWrites && state.inFlight === 0);
    await page.clock.fastForward(LONG_WAIT_MS);
    await report.getByText("No response within").waitFor();
    await network.set("lose");
    await submit.click();
    await report.getByText("Cannot reach the member").waitFor();
    await assertNoSuccess();
  }

  /** Typed text survives the other situations, a click on the backdrop, and Escape. */
  async function close({ dialog, typed }: Run): Promise<void> {
    const button = (name: string) => dialog.getByRole("button", { name, exact: true });
    if (typed.size > 0) {
      await page.mouse.click(2, 2);
      await page.keyboard.press("Escape");
      await button("Keep editing").click();
      for (const [label, text] of typed) {
        const field = dialog.getByLabel(label, { exact: true });
        // A field can disappear when the state changes.
        if ((await field.count()) === 0) continue;
        assert.equal(
          await field.evaluate((one) => ("value" in one ? one.value : one.textContent)),
          text,
        );
      }
    }
    await button("Close").click();
    if (typed.size > 0) await button("Discard").click();
    await dialog.waitFor({ state: "detached" });
  }

  async function assertWritesNothing({ dialog, submit }: Run): Promise<void> {
    const { attemptedWrites } = await network.read();
    await network.set("down");
    const hasSubmit = (await submit.count()) > 0;
    await (hasSubmit ? submit : dialog.getByRole("button", { name: "Close" })).click();
    await dialog.waitFor({ state: "detached" });
    assert.equal((await network.read()).attemptedWrites, attemptedWrites);
  }

  for (const id of DIALOG_IDS) {
    test(id, async () => {
      let writes = false;
      await withDialog(id, async (run) => {
        const { kind = "write" } = run;
        writes = kind === "write";
        if (kind === "local") return await assertWritesNothing(run);
        if (kind === "view") assert.equal(await run.submit.count(), 0);
        await whenMemberIsGone(run);
        if (kind !== "read") await whenStateChanged(run);
        await close(run);
      });
      if (writes) await withDialog(id, whenResponseIsLost);
    });
  }

  test("Cancel works while a write hangs, and says that it may still be applied", () =>
    withDialog("delete-user", async ({ dialog, submit }) => {
      await network.set("hang");
      await submit.click();
      await network.until(({ attemptedWrites }) => attemptedWrites > 0);
      await dialog.getByRole("button", { name: "Cancel" }).click();
      await dialog.waitFor({ state: "detached" });
      await page.getByText("The change may still be applied").waitFor();
    }));

  test("Cancel during the check prevents the write", () =>
    withDialog("delete-user", async ({ dialog, submit }) => {
      await network.set("paused");
      await submit.click();
      await dialog.getByRole("button", { name: "Cancel" }).click();
      await network.set("up");
      await page.clock.fastForward(5000);
      await network.until(({ inFlight }) => inFlight === 0);
      assert.equal((await network.read()).attemptedWrites, 0);
      assert.equal(await page.locator(".toast").count(), 0);
    }));

  test("text that is typed during a slow submit stays in the dialog", () =>
    withDialog("create-key", async ({ dialog, submit }) => {
      const value = dialog.getByLabel("Value", { exact: true });
      await network.set("paused");
      await submit.click();
      await value.press("End");
      await page.keyboard.type(" later");
      await network.set("up");
      await dialog.getByText("Done, but without your latest text").waitFor();
      // Browsers close a dialog at the second Escape, whatever the page does.
      for (let i = 0; i < 4; i++) await page.keyboard.press("Escape");
      assert.equal(await value.innerText(), "typed later");
    }));

  test("a lease shows no time left while it cannot be read", () =>
    withDialog("lease", async ({ dialog }) => {
      await network.set("down");
      await network.advanceUntil(dialog.getByText("Unknown"));
    }));
});
