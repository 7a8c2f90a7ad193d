import type { Page } from "playwright-core";
import type { ConsoleCluster } from "../console-cluster.ts";
import { sendTraffic } from "./sample-data.ts";

export interface View {
  readonly name: string;
  /** Below /console/. */
  readonly path: string;
  /**
   * The theme of the image in docs/images. If this is absent, the view is captured only with --all.
   */
  readonly inDocs?: "light" | "dark";
  prepare?(page: Page, fixture: ConsoleCluster): Promise<unknown>;
}

const SETTINGS = "keys?key=app/checkout/settings";

const click = (page: Page, name: string) => page.getByRole("button", { name, exact: true }).click();

async function renamePrefix(page: Page): Promise<void> {
  await click(page, "Prefix actions");
  await page.getByRole("menuitem", { name: "Rename prefix" }).click();
  await page.getByLabel("New prefix").fill("app/payments/");
  await page.getByText("4 to create").waitFor();
}

async function revokeLease(page: Page): Promise<void> {
  await page.getByRole("button", { name: "Actions for" }).first().click();
  await page.getByRole("menuitem", { name: "Revoke" }).click();
  await page.getByText("Its client loses").waitFor();
}

async function openPalette(page: Page): Promise<void> {
  await page.keyboard.press("Control+k");
  await page.getByRole("option").first().waitFor();
}

// biome-ignore format: one line per view
export const views: readonly View[] = [
  { name: "keys", path: SETTINGS, inDocs: "light" },
  { name: "history", path: `${SETTINGS}&tab=history`, inDocs: "dark" },
  { name: "space", path: "keys" },
  { name: "edit", path: "keys?key=app/gateway/routes.yaml", prepare: (page) => click(page, "Edit") },
  { name: "create", path: "keys?prefix=app/", prepare: (page) => click(page, "New key") },
  { name: "rename", path: "keys?prefix=app/checkout/", prepare: renamePrefix },
  { name: "hex", path: "keys?key=app/search/bloom-filter" },
  { name: "kubernetes", path: "keys?key=/registry/secrets/default/checkout-db" },
  { name: "manifest", path: "keys?key=/registry/pods/default/checkout-1" },
  { name: "search", path: "keys?search=checkout&values=true", prepare: (page) => page.getByRole("option").first().waitFor() },
  { name: "revision", path: "keys?prefix=flags/&revision=18" },
  { name: "v2", path: "keys?v2=/service/orders" },
  { name: "palette", path: SETTINGS, prepare: openPalette },
  { name: "leases", path: "leases" },
  { name: "locks", path: "leases?tab=locks" },
  { name: "revoke", path: "leases", prepare: revokeLease },
  { name: "users", path: "access" },
  { name: "roles", path: "access?tab=roles" },
  { name: "matrix", path: "access?tab=matrix" },
  { name: "check", path: "access?tab=check&user=checkout&key=flags/new-cart" },
  { name: "maintenance", path: "maintenance" },
  { name: "callers", path: "callers" },
  { name: "operations", path: "changes?tab=operations" },
  { name: "doctor", path: "doctor" },
  { name: "audit", path: "audit" },
  { name: "changes", path: "changes", prepare: (page) => page.getByRole("treeitem").first().waitFor() },
  { name: "change", path: "changes?prefix=app/", prepare: (page) => page.getByRole("treeitem", { name: "update app/checkout/settings" }).first().click() },
  { name: "deleted", path: "changes?tab=deleted" },
  { name: "services", path: "services" },
  { name: "service", path: "services?service=checkout", inDocs: "light" },
  { name: "instance", path: "services?service=checkout&id=checkout-2" },
  { name: "nodes", path: "services?tab=nodes" },
  // This view is captured last, because its traffic would show up in the other views.
  { name: "backups", path: "backups", prepare: (page) => click(page, "Back up now").then(() => click(page, "Back up")).then(() => page.getByText("Archived a full snapshot").waitFor()) },
  { name: "overview", path: "overview", inDocs: "light", prepare: (_page, fixture) => sendTraffic(fixture, 30_000) },
];
