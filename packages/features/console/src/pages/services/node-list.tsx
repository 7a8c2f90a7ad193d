import type { NodeReport } from "@kvorum/catalog";
import { Server } from "lucide";
import { usePolled } from "../../api/hooks.ts";
import { Card } from "../../ui/layout.tsx";
import { listView } from "../../ui/list-view.tsx";
import { SafeText } from "../../ui/safe-text.tsx";
import { EmptyState, Loaded } from "../../ui/states.tsx";
import { Table } from "../../ui/table.tsx";
import { REFRESH_MS, severity, shownState } from "./catalog.ts";
import { Reasons, StateBadge } from "./parts.tsx";
import { NodeAction } from "./service-dialogs.tsx";

function reasonsOf(node: NodeReport): string[] {
  const failing = node.checks
    .filter(({ state }) => state !== "passing")
    .map(({ id, state, reason }) => `check ${id} is ${state}: ${reason}`);
  return node.drain?.reason ? [`drained: ${node.drain.reason}`, ...failing] : failing;
}

export function NodeList() {
  const view = listView();
  const nodes = usePolled<{ nodes: NodeReport[] }>("nodes", { stale: true }, REFRESH_MS);
  const name = (node: NodeReport) => (
    <>
      <SafeText text={node.name} />
      <Reasons reasons={reasonsOf(node)} />
    </>
  );
  const action = (node: NodeReport) => <NodeAction node={node} onDone={nodes.reload} />;
  const table = (all: readonly NodeReport[]) => {
    const rows = all
      .filter((node) =>
        view.matches([node.name, node.address, shownState(node), ...reasonsOf(node)]),
      )
      .toSorted((a, b) => severity(a) - severity(b));
    const empty = (
      <EmptyState
        icon={Server}
        title={all.length > 0 ? "No node matches the filter" : "No nodes yet"}
      >
        A host appears here if it runs <code>kvorum agent</code>, or if an instance names it.
      </EmptyState>
    );
    return (
      <Card>
        <Table<NodeReport>
          label="Nodes"
          rows={rows}
          view={view}
          rowKey={(node) => node.name}
          empty={empty}
          columns={[
            { header: "Node", cell: name, sortBy: (node) => node.name },
            { header: "State", cell: (node) => <StateBadge {...node} />, sortBy: severity },
            {
              header: "Address",
              cell: (node) => <SafeText text={node.address} />,
              isSecondary: true,
            },
            {
              header: "Agent",
              cell: (node) => (node.hasAgent ? "Running" : "None"),
              isSecondary: true,
            },
            {
              header: "Instances",
              cell: (node) => node.instances,
              align: "right",
              isSecondary: true,
            },
            { header: "Actions", cell: action, isActions: true },
          ]}
        />
      </Card>
    );
  };
  return <Loaded resource={nodes}>{(data) => table(data.nodes)}</Loaded>;
}
