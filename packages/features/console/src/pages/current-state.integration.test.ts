/** Another client changes the state after a page or a dialog has read it. The tests share a cluster. */

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { after, describe, test } from "node:test";
import { freePorts, TemporaryDirectory } from "@kvorum/testkit";
import type { Page, Route } from "playwright-core";
import type { Entry, RangePage } from "../api/types.ts";
import { assertAccessible, signIn, skipWithoutBrowser } from "../testing/browser.ts";
import { ConsoleCluster } from "../testing/console-cluster.ts";
import type { Cluster } from "./overview/cluster.ts";

const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
const dialog = (page: Page) => page.getByRole("dialog");
const says = (page: Page, text: string | RegExp) => dialog(page).getByText(text).waitFor();
const submitButton = (page: Page, name: string) =>
  dialog(page).getByRole("button", { name, exact: true });

async function choose(page: Page, subject: string, item: string): Promise<void> {
  await button(page, `Actions for ${subject}`).click();
  await page.getByRole("menuitem", { name: item }).click();
}

async function close(page: Page, name = "Close"): Promise<void> {
  await submitButton(page, name).click();
  await dialog(page).waitFor({ state: "detached" });
}

describe("the console acts on the current state", { skip: skipWithoutBrowser }, () => {
  const archive = TemporaryDirectory.create({ name: "backups" });
  const fixture = ConsoleCluster.forSuite([
    `--backup-url=${archive.path}`,
    "--backup-segment-interval=500ms",
    "--backup-verify-interval=0",
    "--enable-catalog",
  ]);
  after(() => archive.remove());
  const rpc = <Result>(method: string, body: object) =>
    fixture.api<Result>("POST", `rpc/${method}`, body);
  const grant = async () => (await fixture.api<{ lease: string }>("POST", "leases?ttl=1h")).lease;
  const put = (key: string, value: string, lease?: string) =>
    fixture.api<Entry>("PUT", `keys?key=${key}${lease ? `&lease=${lease}` : ""}`, value);
  const read = (key: string) => fixture.api<Entry>("GET", `keys/${key}?format=json`);

  test("Compact opens without an error for a short history, and keeps it by default", async (t) => {
    const { revision } = await put("history", "1");
    const page = await fixture.open(t, "overview");
    await button(page, "Compact").click();
    await says(page, "Enter a number from 0");
    assert.ok(await submitButton(page, "Compact").isDisabled());
    assert.equal(await dialog(page).locator("[aria-invalid=true], [role=alert]").count(), 0);
    await page.getByLabel("Past revisions to keep").fill("0");
    await put("history", "2");
    await says(page, `The history will start at revision ${revision + 1}.`);
    await close(page, "Compact");
    assert.equal((await fixture.api<Cluster>("GET", "cluster")).compactedAt, revision + 1);
  });

  test("a cut snapshot download is explained, and saves no file", async (t) => {
    const whole = Buffer.from(await (await fixture.fetch("GET", "snapshot")).arrayBuffer());
    const part = whole.subarray(0, 4096);
    const server = createServer((_request, response) =>
      response.write(part, () => response.socket!.end()),
    );
    await once(server.listen(0, "127.0.0.1"), "listening");
    t.after(() => void server.close());
    const page = await fixture.open(t, "overview");
    let downloads = 0;
    page.on("download", () => downloads++);
    for (const cut of [
      (route: Route) =>
        route.continue({ url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/` }),
      // A proxy may hide the cut.
      (route: Route) => route.fulfill({ body: part }),
    ]) {
      await page.route("**/api/v1/snapshot", cut, { times: 1 });
      await button(page, "Snapshot").click();
      await submitButton(page, "Download").click();
      await says(page, /The download was interrupted after .*, so no file was saved/);
      await close(page);
    }
    assert.equal(downloads, 0);
  });

  test("a lease's ID is copied, and a new and an existing key are attached to it", async (t) => {
    const page = await fixture.open(t, "leases");
    await page.context().grantPermissions(["clipboard-read", "clipboard-write"]);
    await button(page, "Grant lease").click();
    await page.getByLabel("Time to live").fill("1h30m");
    await submitButton(page, "Grant").click();
    await button(page, "Copy ID").click();
    await page.getByText("Copied the lease ID").waitFor();
    const lease = await page.evaluate(() => navigator.clipboard.readText());
    assert.equal(
      (await fixture.api<{ grantedTtl: number }>("GET", `leases/${lease}`)).grantedTtl,
      5400,
    );

    await page.goto(fixture.url("keys?key=leased/new"));
    await button(page, "Create it").click();
    await page.getByLabel("Lease", { exact: true }).selectOption("existing");
    await page.getByLabel("Lease ID").fill("abc");
    await says(page, "No lease has this ID.");
    await page.getByLabel("Lease ID").fill(lease);
    await close(page, "Create");
    assert.equal((await read("leased/new")).lease, lease);

    await put("leased/old", "value");
    await page.goto(fixture.url("keys?key=leased/old"));
    for (const expected of [lease, null]) {
      await button(page, "Key actions").click();
      await page.getByRole("menuitem", { name: "Change lease" }).click();
      if (expected) await page.getByLabel("Lease ID").fill(expected);
      else await dialog(page).getByLabel("Lease", { exact: true }).selectOption("none");
      await assertAccessible(page);
      await close(page, "Change lease");
      const entry = await read("leased/old");
      assert.deepEqual([entry.value, entry.lease], ["value", expected]);
    }
  });

  test("a lock shows its holder's TTL, and is not changed after its queue has moved", async (t) => {
    const join = async (lease: string) => {
      const key = `job/${lease.replace(/^0+/, "")}`;
      await put(key, "", lease);
      return { lease, key };
    };
    const queued = async () =>
      (await fixture.api<RangePage>("GET", "range?prefix=job/")).entries.length;
    const [first, second] = [await join(await grant()), await join(await grant())];
    const third = await join(await grant());
    const page = await fixture.open(t, "leases?tab=locks");
    await page.getByText(/^Holder's lease: .+ of 1 h left$/).waitFor();
    const act = (lease: string) =>
      page.getByRole("row", { name: lease }).getByRole("button").click();
    await act(second.lease);
    await says(page, "It can keep waiting");
    // The queue moves between the dialog's check and its write.
    const beforeWrite = (change: () => Promise<unknown>) =>
      page.route("**/api/v1/txn", (route) => change().then(() => route.continue()), { times: 1 });
    await beforeWrite(() => fixture.api("DELETE", `keys?key=${first.key}`));
    await submitButton(page, "Remove from queue").click();
    await says(page, "the queue has moved");
    await says(page, "It now holds the lock.");
    await close(page);
    assert.equal(await queued(), 2);

    await page.getByText("1 waiter", { exact: true }).waitFor();
    await act(second.lease);
    // The client unlocks, and locks again with the same key.
    await beforeWrite(() =>
      fixture.api("DELETE", `keys?key=${second.key}`).then(() => join(second.lease)),
    );
    await submitButton(page, "Release lock").click();
    await says(page, "the queue has moved");
    await close(page);
    await page.getByRole("row", { name: `Holder ${third.lease}` }).waitFor();
    await act(second.lease);
    await close(page, "Remove from queue");
    await page.locator(".table:focus").waitFor();
    assert.equal(await queued(), 1);
  });

  test("a lock is released whatever its name", async (t) => {
    const page = await fixture.open(t, "leases?tab=locks");
    for (const name of ["", "%FB%FF%00"]) {
      const lease = await grant();
      const key = `${name}/${lease.replace(/^0+/, "")}`;
      await put(key, "", lease);
      await page.getByRole("row", { name: lease }).getByRole("button").click();
      await close(page, "Release lock");
      assert.equal((await fixture.fetch("GET", `keys?key=${key}`)).status, 404);
    }
  });

  test("a lock's TTL is requested only while the lock is in the viewport", async (t) => {
    const leases: string[] = [];
    for (let i = 10; i < 40; i++) {
      const lease = await grant();
      leases.push(lease);
      await put(`many/${i}/${lease.replace(/^0+/, "")}`, "", lease);
    }
    const page = await fixture.open(t, "leases?tab=locks");
    t.after(() => Promise.all(leases.map((lease) => fixture.api("DELETE", `leases/${lease}`))));
    const requested = new Set<string>();
    page.on("request", (request) => requested.add(request.url().split("/").at(-1)!));
    for (let i = 0; i < 2; i++)
      await page.waitForRequest((request) => request.url().endsWith(leases[0]!));
    assert.ok(!requested.has(leases.at(-1)!));
    const last = page.locator(".leases-queue", { hasText: "many/39" });
    await last.scrollIntoViewIfNeeded();
    await last.getByText(/of 1 h left$/).waitFor();
  });

  test("Revoke lists the keys that the lease has now", async (t) => {
    const lease = await grant();
    await grant();
    const page = await fixture.open(t, "leases");
    await choose(page, lease, "Revoke");
    await says(page, "deletes 0 keys");
    await put("attached-later", "", lease);
    await says(page, "attached-later");
    await fixture.api("DELETE", `leases/${lease}`);
    await says(page, "This lease does not exist");
    await assertAccessible(page);
  });

  test("a restored key loses a later lease only if it was permanent", async (t) => {
    const lease = await grant();
    for (const [pastLease, notice, expected] of [
      [undefined, "loses its lease", null],
      [await grant(), "keeps its current lease", lease],
    ] as const) {
      const { revision } = await put("restored", "good", pastLease);
      await put("restored", "bad", lease);
      const page = await fixture.open(t, "keys?key=restored&tab=history");
      await button(page, `Restore ${revision}`).click();
      await says(page, notice);
      await close(page, "Restore");
      const entry = await read("restored");
      assert.deepEqual([entry.value, entry.lease], ["good", expected]);
    }
  });

  test("an undo in the editor does not undo a merge", async (t) => {
    await put("merged", "a\nb\nc\nd\n");
    const page = await fixture.open(t, "keys?key=merged");
    const editor = page.locator(".cm-content[contenteditable=true]");
    await button(page, "Edit").click();
    await editor.press("Control+Home");
    await editor.press("1");
    await put("merged", "a\nb\nc\nD\n");
    await button(page, "Save").click();
    await close(page, "Merge and review");
    await editor.getByText("D", { exact: true }).waitFor();
    await editor.press("Control+z");
    assert.match(await editor.innerText(), /^1a\n.*D/s);
  });

  test("the Access dialogs show the users and roles as they are now", async (t) => {
    const perm = { permType: "READ", key: btoa("k") };
    await rpc("auth/role/add", { name: "team" });
    await rpc("auth/role/grant", { name: "team", perm });
    await rpc("auth/user/add", { name: "ann", password: "pw" });
    const page = await fixture.open(t, "access?tab=roles");
    await button(page, "Actions for team").waitFor();
    await rpc("auth/user/add", { name: "root", password: "pw" });
    await rpc("auth/user/grant", { user: "ann", role: "team" });
    await rpc("auth/role/grant", { name: "team", perm: { ...perm, permType: "READWRITE" } });

    await choose(page, "team", "Delete");
    await says(page, "This immediately affects ann.");
    await close(page);
    await button(page, "Revoke the permission for k").click();
    await says(page, "This immediately affects ann.");
    await says(page, /Read and write/i);
    await close(page);
    await rpc("auth/role/grant", {
      name: "team",
      perm: { permType: "READWRITE", key: btoa("k"), range_end: btoa("l") },
    });
    await choose(page, "team", "Add permission");
    await page.getByLabel("Prefix", { exact: true }).fill("k");
    await says(page, "The role keeps its current access");
    await submitButton(page, "Cancel").click();
    await assertAccessible(page);
    await close(page, "Discard");
    await button(page, "Enable authentication").click();
    await says(page, "This sets the password of the user");
    await close(page);

    await page.getByRole("tab", { name: "Users" }).click();
    await choose(page, "ann", "Edit roles");
    const box = (name: string) => dialog(page).getByLabel(name, { exact: true });
    assert.ok(await box("team").isChecked());
    await box("team").uncheck();
    await rpc("auth/user/grant", { user: "ann", role: "root" });
    await box("root").and(page.locator(":checked")).waitFor();
    assert.ok(!(await box("team").isChecked()));
    await box("root").uncheck();
    await close(page, "Save roles");
    assert.deepEqual(
      (await rpc<{ roles?: string[] }>("auth/user/get", { name: "ann" })).roles ?? [],
      [],
    );
  });

  test("Add user reports a partial result, and cannot be retried with another password", async (t) => {
    await rpc("auth/role/add", { name: "doomed" });
    const page = await fixture.open(t, "access");
    await button(page, "Add user").click();
    await page.getByLabel("Name").fill("bob");
    for (const label of ["Password", "Repeat the password"])
      await page.getByLabel(label, { exact: true }).fill("pw");
    await page.getByLabel("doomed").check();
    await page.route("**/auth/user/add", async (route) => {
      await rpc("auth/role/delete", { role: "doomed" });
      await route.continue();
    });
    await submitButton(page, "Add user").click();
    await says(page, "Added the user, but not all of its roles");
    await says(page, "This user already exists.");
    assert.ok(await submitButton(page, "Add user").isDisabled());
  });

  test("Enable authentication gives root a password, and notices another client", async (t) => {
    const root = { name: "root", password: "root-password" };
    const headers = { Authorization: `Basic ${btoa(`${root.name}:${root.password}`)}` };
    const disable = () =>
      fetch(`${fixture.member.clientUrl}/api/v1/rpc/auth/disable`, { method: "POST", headers });
    t.after(disable);
    await fixture.fetch("POST", "rpc/auth/user/delete", { name: "root" });
    await rpc("auth/user/add", { name: "root", options: { no_password: true } });
    const page = await fixture.open(t, "access");
    await choose(page, "root", "Change password");
    await says(page, "cannot get a password");
    await close(page);
    await button(page, "Enable authentication").click();
    for (const label of ["Password of root", "Repeat the password"])
      await page.getByLabel(label).fill(root.password);
    await submitButton(page, "Enable authentication").click();
    await page.getByText("root · you").waitFor();
    assert.ok((await disable()).ok);

    await page.reload();
    await button(page, "Enable authentication").click();
    await says(page, "This sets the password");
    await rpc("auth/enable", {});
    await signIn(page, root);
    await says(page, "Authentication is already on.");
  });

  test("draining a node names the services that it empties, and outlasts the resumption of an instance", async (t) => {
    for (const [path, node] of [
      ["alone/a", "n1"],
      ["shared/a", "n1"],
      ["shared/b", "n2"],
    ])
      await fixture.api("PUT", `services/${path}`, { address: "10.0.0.1:80", node });
    const page = await fixture.open(t, "services?tab=nodes");
    await button(page, "Drain n1").click();
    await says(page, "Clients will not find alone at all.");
    await close(page, "Drain");
    await page.locator("[aria-label='Resume n1']:focus").waitFor();

    await fixture.api("PUT", "services/shared/a/drain?reason=kernel");
    await page.getByRole("tab", { name: "Services" }).click();
    await page.getByLabel("Filter").fill("KERNEL");
    await page.getByRole("link", { name: "shared" }).click();
    await choose(page, "a", "Resume");
    await page.getByText(/Resumed shared\/a, but it is still not listed: .*n1/).waitFor();
  });

  test("the restore command includes the writes since the archive was listed", async (t) => {
    const { chain } = await fixture.api<{ chain: string }>("POST", "backups");
    const page = await fixture.open(t, "overview");
    await page.getByRole("link", { name: "Backups: OK" }).click();
    const range = page
      .getByRole("table", { name: "Restorable ranges" })
      .getByRole("row", { name: chain });
    await range.getByText("Restore command").waitFor();
    assert.match(await range.locator("time").first().innerText(), /:\d\d\D* [A-Z]{3}/);
    // Later listings are withheld, so only the status can show the write.
    await page.route("**/api/v1/backups", () => {});
    const { revision } = await put("newest", "v");
    await range.getByRole("button", { name: `Restore command for revision ${revision}` }).waitFor();

    // A new chain causes a listing long before the periodic one.
    const listing = page.waitForRequest("**/api/v1/backups");
    await page.route("**/api/v1/backups/status", async (route) => {
      const body = await (await route.fetch()).text();
      await route.fulfill({ body: body.replaceAll(chain, "another-chain") });
    });
    await listing;
    await page.unrouteAll({ behavior: "ignoreErrors" });
  });

  test("the member dialogs follow the cluster, and explain a rejected removal", async (t) => {
    const { cluster, member } = fixture;
    const [, , third] = cluster.members;
    await cluster.moveLeader(member);
    const page = await fixture.open(t, "overview");
    await button(page, "Add member").click();
    await page.getByLabel("Peer URLs").fill("http://127.0.0.1:99999");
    await says(page, "a port from 1 to 65535");
    await page.getByLabel("Peer URLs").fill("");
    await close(page);

    await choose(page, "m3", "Make leader");
    await says(page, "becomes the leader");
    await third!.kill();
    await says(page, "m3 cannot lead, because it is unreachable.");
    await close(page, "Cancel");

    await choose(page, "m2", "Remove");
    await page.getByLabel("Type m2 to confirm").fill("m2");
    await says(page, "The cluster will be unavailable");
    await submitButton(page, "Remove member").click();
    await says(page, /m2 was not removed.*m3 is unreachable/);
    await close(page, "Cancel");

    await button(page, "Defragment").click();
    await says(page, "This omits the unreachable m3");
    await close(page, "Cancel");
    await button(page, "Add member").click();
    await page.getByLabel("Name").fill("m4");
    await page.getByLabel("Peer URLs").fill(`http://127.0.0.1:${(await freePorts(1))[0]}`);
    await submitButton(page, "Add member").click();
    await says(page, /m4 was not added.*m3 is unreachable/);
  });
});
