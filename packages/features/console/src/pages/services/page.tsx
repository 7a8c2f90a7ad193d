/**
 * The service catalog page. It reads the member's local copy of the catalog, so it keeps working
 * without a quorum.
 */

import { Network } from "lucide";
import { usePolled } from "../../api/hooks.ts";
import { me } from "../../api/session.ts";
import { route, setParams } from "../../navigation/router.ts";
import { SelectField } from "../../ui/fields.tsx";
import { FileKeys } from "../../ui/file-keys.tsx";
import { Card, PageHeader } from "../../ui/layout.tsx";
import { ListFilter, NO_POSITION } from "../../ui/list-view.tsx";
import { SafeText } from "../../ui/safe-text.tsx";
import { EmptyState, Loaded, Notice } from "../../ui/states.tsx";
import { Tabs } from "../../ui/tabs.tsx";
import { REFRESH_MS, type ServiceList as Services } from "./catalog.ts";
import { NodeList } from "./node-list.tsx";
import { ServiceList } from "./service-list.tsx";
import { ServiceView } from "./service-view.tsx";
import "./services.css";

const DESCRIPTION = "Registered instances, their health, and whether clients can find them.";

export function Page() {
  const { service } = route.value.params;
  if (me().features.includes("catalog"))
    return service === undefined ? <Overview /> : <ServiceView service={service} />;
  return (
    <>
      <PageHeader title="Services" description={DESCRIPTION} />
      <Card>
        <EmptyState icon={Network} title="The service catalog is off">
          Start this member with <code>--enable-catalog</code> to run health checks and see services
          here.
          <FileKeys lines={["enable-catalog: true"]} />
        </EmptyState>
      </Card>
    </>
  );
}

function Overview() {
  const { datacenter, tab } = route.value.params;
  const resource = usePolled<Services>("services", { datacenter, stale: true }, REFRESH_MS);
  const { datacenters = [], warnings = [], services } = resource.data ?? {};
  const showsNodes = tab === "nodes" && datacenter === undefined;
  const options = datacenters
    .filter(({ available }) => available)
    .map(({ name, local }) => ({
      value: local ? "" : name,
      title: local ? `${name} (local)` : name,
    }));
  return (
    <>
      <PageHeader
        title="Services"
        description={DESCRIPTION}
        actions={
          <div class="services-toolbar">
            {options.length > 1 && (
              <SelectField
                label="Data center"
                options={options}
                value={datacenter ?? ""}
                onValue={(value) => setParams({ datacenter: value || undefined })}
              />
            )}
            <ListFilter />
          </div>
        }
      />
      {warnings.map((warning) => (
        <Notice key={warning} tone="warning">
          <SafeText text={warning.charAt(0).toUpperCase() + warning.slice(1)} />
        </Notice>
      ))}
      <Tabs
        label="Catalog"
        tabs={[
          { id: "services", title: "Services", count: services?.length },
          datacenter === undefined && { id: "nodes", title: "Nodes" },
        ]}
        selected={showsNodes ? "nodes" : "services"}
        onSelect={(id) => setParams({ ...NO_POSITION, tab: id === "nodes" ? id : undefined })}
      />
      {showsNodes ? (
        <NodeList />
      ) : (
        <Loaded resource={resource}>
          {(data) => <ServiceList services={data.services} datacenter={datacenter} />}
        </Loaded>
      )}
    </>
  );
}
