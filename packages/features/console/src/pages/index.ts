/** The pages of the console, in navigation menu order. The first visible page is the start page. */

import type { IconNode } from "lucide";
import * as icons from "lucide";
import type { ComponentType } from "preact";

export const GROUPS = ["Cluster", "Data", "Operations"] as const;

export interface PageDefinition {
  /** The last segment of the page's URL. */
  readonly id: string;
  readonly title: string;
  readonly group: (typeof GROUPS)[number];
  readonly icon: IconNode;
  /** Hides the page from users without the root role. */
  readonly needsRoot?: boolean;
  load(): Promise<{ Page: ComponentType }>;
}

// biome-ignore format: one line per page
export const pages: readonly PageDefinition[] = [
  // Cluster
  { id: "overview", title: "Overview", group: "Cluster", icon: icons.Gauge, load: () => import("./overview/page.tsx") },
  { id: "access", title: "Access", group: "Cluster", icon: icons.ShieldCheck, load: () => import("./access/page.tsx") },

  // Data
  { id: "keys", title: "Keys", group: "Data", icon: icons.FolderTree, load: () => import("./keys/page.tsx") },
  { id: "changes", title: "Changes", group: "Data", icon: icons.Radio, load: () => import("./changes/page.tsx") },
  { id: "leases", title: "Leases and locks", group: "Data", icon: icons.Timer, load: () => import("./leases/page.tsx") },
  { id: "services", title: "Services", group: "Data", icon: icons.Network, load: () => import("./services/page.tsx") },

  // Operations
  { id: "backups", title: "Backups", group: "Operations", icon: icons.DatabaseBackup, needsRoot: true, load: () => import("./backups/page.tsx") },
  { id: "maintenance", title: "Maintenance", group: "Operations", icon: icons.Wrench, load: () => import("./maintenance/page.tsx") },
  { id: "callers", title: "Callers", group: "Operations", icon: icons.Activity, needsRoot: true, load: () => import("./callers/page.tsx") },
  { id: "doctor", title: "Doctor", group: "Operations", icon: icons.Stethoscope, needsRoot: true, load: () => import("./doctor/page.tsx") },
  { id: "audit", title: "Audit log", group: "Operations", icon: icons.ScrollText, needsRoot: true, load: () => import("./audit/page.tsx") },
];
