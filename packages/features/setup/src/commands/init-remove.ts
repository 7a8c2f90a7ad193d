/** `kvorum init --remove`, and the changes to the directory that it shares with `--replace`. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { badArguments } from "@kvorum/command-kit";
import type { Session } from "@kvorum/feature-kit/command";
import { ClusterDirectory, inventoryText } from "../cluster/cluster-directory.ts";
import { withEndpoints } from "../cluster/folders.ts";
import type { Inventory } from "../cluster/inventory.ts";
import {
  ADMIN_FOLDER,
  INVENTORY_FILE,
  JOIN_PASSWORD_FILE,
  REPLACED_FOLDER,
} from "../cluster/layout.ts";
import { joinUser } from "../cluster/member-config.ts";
import { FileBatch, firstUnused } from "../files/file-batch.ts";
import { readText } from "../files/pem-files.ts";
import { initSteps } from "./platform.ts";
import { type Step, stepLines } from "./steps.ts";

export function removeMembers(session: Session, out: string): void {
  const names = [...new Set(session.flags.list("remove"))];
  if (names.length === 0 || session.args.length > 0 || session.flags.isChanged("replace")) {
    throw badArguments("--remove takes names separated by commas, and no new members");
  }
  const cluster = new ClusterDirectory(out);
  const removed = names.map((name) => cluster.member(name, "remove"));
  const members = cluster.inventory.members.filter((member) => !removed.includes(member));
  if (members.length === 0) throw badArguments("--remove must leave at least one member");
  const { isLocal } = cluster.inventory;
  initSteps.check(out, cluster.inventory);

  const joined = removed.filter(({ name }) => existsSync(join(out, name, JOIN_PASSWORD_FILE)));

  using batch = new FileBatch();
  // The folder of a local member has its data, and the member may still be running.
  if (!isLocal) for (const name of names) retireFolder(batch, out, name);
  saveMembers(batch, out, { ...cluster.inventory, members });
  batch.commit();

  const cleanup = isLocal
    ? `delete its folder in ${out}`
    : "run systemctl disable --now etcd on its host";
  const steps: Step[] = [
    ...initSteps.removal(out, { remaining: members, names, joinUsers: joined.map(joinUser) }),
    {
      text: `After a member is removed, ${cleanup},\nand delete its URL from the applications' endpoints.`,
      commands: [],
    },
  ];
  session.print({ directory: out, removed: names, steps }, [
    `Removed ${names.join(", ")} from ${out}.`,
    ...stepLines(steps),
  ]);
}

/** Moves the folder of a former member to `replaced/NAME-1` and so on. */
export function retireFolder(batch: FileBatch, out: string, name: string): void {
  if (!existsSync(join(out, name))) return;
  const pathOf = (number: number) => join(out, REPLACED_FOLDER, `${name}-${number}`);
  batch.move(join(out, name), firstUnused(pathOf));
}

/** Updates the inventory and the administrator's endpoints. */
export function saveMembers(batch: FileBatch, out: string, inventory: Inventory): void {
  batch.replaceFile(join(out, INVENTORY_FILE), inventoryText(inventory));
  const env = join(out, ADMIN_FOLDER, "env");
  if (existsSync(env)) batch.replaceFile(env, withEndpoints(readText(env), inventory.members));
}
