/** Opens dialogs that follow the state of the cluster while they are open. */

import type { VNode } from "preact";
import { get } from "../../api/client.ts";
import { openWithCurrentState } from "../../ui/dialog.tsx";
import { type Cluster, type Member, nameOf } from "./cluster.ts";

export const CLUSTER_REFRESH_MS = 2000;

export const readCluster = (signal?: AbortSignal) => get<Cluster>("cluster", {}, signal);

export function openClusterDialog(title: string, render: (cluster: Cluster) => VNode | string) {
  openWithCurrentState({ title, read: readCluster, refreshMs: CLUSTER_REFRESH_MS, render });
}

/** @param render - receives the current state of `listed`. */
export function openMemberDialog(
  title: string,
  listed: Member,
  render: (cluster: Cluster, member: Member) => VNode | string,
): void {
  openClusterDialog(title, (cluster) => {
    const member = cluster.members.find(({ id }) => id === listed.id);
    return member ? render(cluster, member) : `${nameOf(listed)} is no longer a member.`;
  });
}
