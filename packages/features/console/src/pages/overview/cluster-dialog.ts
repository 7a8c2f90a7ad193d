/** Defines dialogs that follow the state of the cluster. */

import type { VNode } from "preact";
import { get } from "../../api/client.ts";
import type { DialogId } from "../../ui/dialogs/ids.ts";
import { defineDialog } from "../../ui/dialogs/index.ts";
import { type Cluster, isHealthy, type Member, nameOf } from "./cluster.ts";

export const CLUSTER_REFRESH_MS = 2000;

export const readCluster = (signal?: AbortSignal) => get<Cluster>("cluster", {}, signal);

export interface ClusterView {
  readonly cluster: Cluster;
  /** Reloads the page. */
  reload(): void;
}

/** The members and the leader, without the figures that change with every write. */
export function membershipOf({ leader, members }: Cluster) {
  const describe = (one: Member) => [one.id, one.name, one.peerUrls, one.isLearner, isHealthy(one)];
  return [leader, members.map(describe)];
}

interface ClusterDialog {
  readonly id: DialogId;
  readonly title: string;
  basis(cluster: Cluster): unknown;
}

/** Returns the function that opens the dialog. `render` receives a view with the current state. */
export function defineClusterDialog<Args extends unknown[] = []>(
  dialog: ClusterDialog & { render(view: ClusterView, ...args: Args): VNode | string },
): (view: ClusterView, ...args: Args) => void {
  const { open } = defineDialog({
    ...dialog,
    read: (_opened: [ClusterView, ...Args], signal) => readCluster(signal),
    render: ([{ reload }, ...args], cluster) => dialog.render({ cluster, reload }, ...args),
  });
  return (...opened) => open(opened);
}

/** Like `defineClusterDialog`, for a change to one member. */
export function defineMemberDialog(
  dialog: Omit<ClusterDialog, "basis"> & {
    render(view: ClusterView, member: Member): VNode | string;
  },
) {
  return defineClusterDialog({
    ...dialog,
    basis: membershipOf,
    render(view, listed: Member) {
      const member = view.cluster.members.find(({ id }) => id === listed.id);
      return member ? dialog.render(view, member) : `${nameOf(listed)} is no longer a member.`;
    },
  });
}
