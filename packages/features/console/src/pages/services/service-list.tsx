import type { ServiceReport } from "@kvorum/catalog";
import { Network } from "lucide";
import { get, sleep } from "../../api/client.ts";
import { useResource } from "../../api/hooks.ts";
import { href } from "../../navigation/router.ts";
import { formatNumber } from "../../text/format.ts";
import { Badge } from "../../ui/badge.tsx";
import { Card } from "../../ui/layout.tsx";
import { listView } from "../../ui/list-view.tsx";
import { SafeText } from "../../ui/safe-text.tsx";
import { EmptyState, Loaded } from "../../ui/states.tsx";
import { Table } from "../../ui/table.tsx";
import type { ServiceList as Services } from "./catalog.ts";
import { Reasons, Tags, TONES } from "./parts.tsx";

const TYPING_DELAY_MS = 150;
const STATES = ["passing", "warning", "critical", "drained"] as const;

/** Services without a listed instance come first. */
function severityOf({ listed, critical, warning }: ServiceReport): number {
  return [listed === 0, critical > 0, warning > 0, true].indexOf(true);
}

/** Returns the names of the services that have a matching instance. */
async function searchInstances(
  search: string,
  datacenter: string | undefined,
  signal: AbortSignal,
) {
  if (search === "") return new Set<string>();
  await sleep(TYPING_DELAY_MS, signal);
  const { services } = await get<Services>("services", { search, datacenter, stale: true }, signal);
  return new Set(services.map(({ name }) => name));
}

export function ServiceList(props: {
  services: readonly ServiceReport[];
  datacenter: string | undefined;
}) {
  const { services, datacenter } = props;
  const view = listView();
  const { needle } = view;
  const found = useResource(
    (signal) => searchInstances(needle, datacenter, signal),
    [needle, datacenter],
  );
  const matches = (one: ServiceReport) =>
    view.matches([one.name, ...one.tags, ...STATES.filter((state) => one[state] > 0)]);
  const rows = services
    .filter((one) => matches(one) || found.data?.has(one.name))
    .toSorted((a, b) => severityOf(a) - severityOf(b));
  const name = (service: ServiceReport) => (
    <>
      <a
        href={href("services", {
          service: service.name,
          datacenter,
          filter: matches(service) ? undefined : needle,
        })}
      >
        <SafeText text={service.name} />
      </a>
      {service.reason !== "" && <Reasons reasons={[service.reason]} />}
    </>
  );
  const health = (service: ServiceReport) => (
    <span class="services-badges">
      {STATES.filter((state) => service[state] > 0).map((state) => (
        <Badge key={state} tone={TONES[state]} hasDot>
          {formatNumber(service[state])} {state}
        </Badge>
      ))}
    </span>
  );
  const listed = (service: ServiceReport) => (
    <span class="nowrap">
      {formatNumber(service.listed)} of {formatNumber(service.instances)}
    </span>
  );
  const empty =
    services.length > 0 ? (
      <Loaded resource={found}>
        {() => <EmptyState icon={Network} title="No service matches the filter" />}
      </Loaded>
    ) : (
      <EmptyState icon={Network} title="No services yet">
        Register one with <code>kvorum service register web 10.0.0.7:80</code>.
      </EmptyState>
    );
  return (
    <Card>
      <Table
        label="Services"
        rows={rows}
        view={view}
        rowKey={(service) => service.name}
        empty={empty}
        columns={[
          { header: "Service", cell: name, sortBy: (service) => service.name },
          { header: "Health", cell: health, sortBy: severityOf },
          {
            header: "Listed",
            cell: listed,
            sortBy: (service) => service.listed,
            isSecondary: true,
          },
          { header: "Tags", cell: ({ tags }) => <Tags tags={tags} />, isSecondary: true },
        ]}
      />
    </Card>
  );
}
