/** The instances of one service, and the details of the selected one. */

import type { InstanceReport } from "@kvorum/catalog";
import { Network } from "lucide";
import { usePolled } from "../../api/hooks.ts";
import { canWritePrefix } from "../../api/session.ts";
import { href, route } from "../../navigation/router.ts";
import { formatCount, formatNumber } from "../../text/format.ts";
import { visible } from "../../text/visible.ts";
import { Card, PageHeader } from "../../ui/layout.tsx";
import { ListFilter, listView } from "../../ui/list-view.tsx";
import { SafeText } from "../../ui/safe-text.tsx";
import { EmptyState, Loaded, Notice } from "../../ui/states.tsx";
import { Table } from "../../ui/table.tsx";
import { REFRESH_MS, servicePath, severity, shownState } from "./catalog.ts";
import { Details } from "./instance-details.tsx";
import { Reasons, StateBadge, Tags } from "./parts.tsx";
import { InstanceActions } from "./service-dialogs.tsx";

export function ServiceView({ service }: { service: string }) {
  const { datacenter, id } = route.value.params;
  const view = listView();
  const resource = usePolled<{ instances: InstanceReport[] }>(
    servicePath(service),
    { datacenter, stale: true },
    REFRESH_MS,
  );
  const instances = resource.data?.instances ?? [];
  const listed = instances.filter((one) => one.listed).length;
  const rows = instances
    .filter((one) =>
      view.matches([one.id, one.address, one.node, shownState(one), ...one.tags, ...one.reasons]),
    )
    .toSorted((a, b) => severity(a) - severity(b));
  const title = (
    <>
      <a class="services-parent" href={href("services", { datacenter })}>
        Services
      </a>{" "}
      / <SafeText text={service} />
    </>
  );
  const summary = `${formatNumber(listed)} of ${formatCount(instances.length, "instance")} listed`;
  const name = (instance: InstanceReport) => (
    <>
      <a href={href("services", { ...route.value.params, id: instance.id })}>
        <SafeText text={instance.id} />
      </a>
      <Reasons reasons={instance.reasons} />
    </>
  );
  const address = (instance: InstanceReport) => (
    <span class="mono">
      <SafeText text={instance.address} />
    </span>
  );
  const isEditable =
    datacenter === undefined && canWritePrefix(`kvorum/catalog/services/${service}/`);
  const actions = (instance: InstanceReport) => (
    <InstanceActions instance={instance} onDone={resource.reload} />
  );
  const emptyTitle =
    instances.length > 0 ? "No instance matches the filter" : "This service has no instances";
  return (
    <>
      <PageHeader
        title={title}
        description={
          resource.data && `${summary}${datacenter ? ` in ${visible(datacenter)}` : ""}.`
        }
        actions={<ListFilter label="Filter instances" />}
      />
      {instances.length > 0 && listed === 0 && (
        <Notice tone="danger" title="No instance is listed">
          Clients cannot find this service until an instance passes its checks or is resumed.
        </Notice>
      )}
      <Loaded resource={resource}>
        {() => (
          <Card>
            <Table<InstanceReport>
              label="Instances"
              rows={rows}
              view={view}
              rowKey={(one) => one.id}
              empty={<EmptyState icon={Network} title={emptyTitle} />}
              columns={[
                { header: "Instance", cell: name, sortBy: (one) => one.id },
                { header: "State", cell: (one) => <StateBadge {...one} />, sortBy: severity },
                { header: "Listed", cell: (one) => (one.listed ? "Yes" : "No"), isSecondary: true },
                { header: "Address", cell: address, isSecondary: true },
                { header: "Node", cell: (one) => <SafeText text={one.node} />, isSecondary: true },
                { header: "Tags", cell: ({ tags }) => <Tags tags={tags} />, isSecondary: true },
                isEditable && { header: "Actions", cell: actions, isActions: true },
              ]}
            />
          </Card>
        )}
      </Loaded>
      {id !== undefined && <Details instance={{ service, id }} />}
    </>
  );
}
