/** Follows the manual's example of a backup and a restore, on a running cluster from `kvorum init`. */

import assert from "node:assert/strict";
import { manual } from "../manual/manual.ts";
import type { Guest } from "./guest.ts";
import { ADDRESSES, UserShell } from "./user-shell.ts";

const step = (text: string): string => manual(text, "operate/backup.md");

/** The first guest is also the workstation, and has the directory `cluster`. */
export async function followBackupExample(guests: readonly [Guest, Guest]): Promise<void> {
  const hosts = guests.map((guest) => new UserShell(guest));
  const workstation = hosts[0]!;
  const asAdmin = (script: string) => workstation.run(`. cluster/admin/env\n${script}`);
  const onEveryHost = async (script: string): Promise<void> => {
    for (const host of hosts) await host.run(script);
  };

  // Starts from a cluster without backups.
  await onEveryHost(`sudo sed -i /^backup-url:/d /etc/etcd/etcd.conf.yml
    sudo rm /etc/systemd/system/etcd.service.d/backup.conf`);
  await workstation.follow(await workstation.run(step("--set backup-url=")));
  await asAdmin("until etcdctl endpoint health; do sleep 1; done; etcdctl put restored yes");
  assert.match(await asAdmin(step("kvorum backup now")), /Archived a full snapshot/);
  assert.match(await asAdmin(step("snapshot save")), /Snapshot saved/);

  await onEveryHost(step("systemctl stop"));
  await workstation.run(step("--from file:///var/backups/etcd --replace"));
  const rejoin = step("member rejoin").replace("10.0.1.10", ADDRESSES[0]).trim();
  // The restored member may still be starting.
  await hosts[1]!.run(`until ${rejoin}; do sleep 1; done`);
  await asAdmin("until etcdctl endpoint health; do sleep 1; done");
  const hashes = (await workstation.run(step("endpoint hashkv"))).match(/(?<=:2379, )\d+, .*/g);
  assert.deepEqual([hashes?.length, new Set(hashes).size], [2, 1], String(hashes));
  const restored = JSON.parse(await asAdmin("etcdctl get restored -w json"));
  assert.deepEqual([restored.count, restored.header.revision > 1e9], [1, true]);
}
