/** The console and the Consul API share a stored format, so this test uses both on the same keys. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "@kvorum/base/testing";
import { enableAuth, startTestMember } from "@kvorum/testkit/features";
import {
  assertAccessible,
  launchBrowser,
  openTab,
  signIn,
  skipWithoutBrowser,
} from "../../testing/browser.ts";

const FLAGS = "18446744073709551615";

test("a Consul key is imported, listed with its lock, and changed without losing it", {
  skip: skipWithoutBrowser,
}, async (t) => {
  const member = await startTestMember(t, { flags: ["--listen-consul-urls=http://127.0.0.1:0"] });
  const address = () => /"serving HTTP","address":"([^"]+)"/.exec(member.output.join(""))?.[1];
  await until(() => address() !== undefined);
  const consul = async (path: string, body?: string) =>
    (await fetch(`http://${address()}/v1/${path}`, body ? { method: "PUT", body } : {})).text();
  const assertStored = async (value: string, session?: string) => {
    const text = await consul("kv/app/color");
    const [{ Value, Session }] = JSON.parse(text);
    assert.deepEqual(
      [atob(Value), Session, /"Flags":(\d+)/.exec(text)![1]],
      [value, session, FLAGS],
    );
  };
  const browser = await launchBrowser();
  t.after(() => browser.close());
  const { page, faults } = await openTab(browser, `${member.url}/console/keys`, {});
  const button = (name: string) => page.getByRole("button", { name, exact: true });
  const upload = async (name: string, text: string) => {
    await button("More actions").click();
    await page.getByRole("menuitem", { name: "Import" }).click();
    await page
      .getByLabel("File to import")
      .setInputFiles({ name, mimeType: "text/plain", buffer: Buffer.from(text) });
  };
  const dialog = page.getByRole("dialog");
  const importButton = dialog.getByRole("button", { name: "Import", exact: true });
  const submit = async () => {
    await importButton.click();
    await dialog.waitFor({ state: "detached" });
  };

  await upload("kv.json", `[{"key":"app/color","flags":${FLAGS},"value":"${btoa("blue")}"}]`);
  await submit();
  await assertStored("blue");

  const { ID } = JSON.parse(await consul("session/create", '{"Name":"<b>deploy","TTL":"1h"}'));
  await consul(`kv/app/color?acquire=${ID}&flags=${FLAGS}`, "blue");
  await consul(`kv/overwritten?acquire=${ID}`, "1");
  await member.etcd.put("consul/overwritten", "2");
  await page.goto(`${member.url}/console/leases?tab=locks`);
  const locks = page
    .getByRole("row")
    .filter({ hasText: "<b>deploy" })
    .getByRole("link", { name: "consul/" });
  await locks.first().waitFor();
  assert.deepEqual(await locks.allTextContents(), ["consul/app/color"]);
  await assertAccessible(page);
  await locks.click();
  await page.getByText("blue", { exact: true }).waitFor();
  await button("Edit").click();
  await button("Save").waitFor();
  await page.getByRole("textbox", { name: "Value" }).fill("green");
  await button("Save").click();
  await page.getByText("Saved at revision").waitFor();
  await assertStored("green", ID);

  await upload("sheet.csv", "Shop;;\nName;Note;Setting\nColors;;\nconsul/app/color;x;red\n");
  await page.getByLabel("Heading row").waitFor();
  assert.equal(await importButton.isEnabled(), false);
  await page.getByLabel("Heading row").selectOption("2");
  await page.getByLabel("Value column").selectOption("2");
  await page.getByLabel("1 row without a value").selectOption("skip");
  await submit();
  await assertStored("red", ID);
  assert.equal(await member.etcd.count({ from: "A", to: "Z" }), 0);

  await enableAuth(member.etcd);
  await page.goto(`${member.url}/console/leases?tab=locks`);
  const listed = page.waitForResponse(/range.*sessions/);
  await signIn(page, { name: "alice", password: "secret" });
  assert.deepEqual((await (await listed).json()).entries, []);
  await page.getByText("No locks or elections").waitFor();
  assert.deepEqual(faults, []);
});
