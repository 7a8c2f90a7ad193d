import "./leases.css";
import { Plus } from "lucide";
import { canWriteAny } from "../../api/session.ts";
import { useCommands } from "../../navigation/commands.ts";
import { route, setParams } from "../../navigation/router.ts";
import { Button } from "../../ui/button.tsx";
import { PageHeader } from "../../ui/layout.tsx";
import { NO_POSITION } from "../../ui/list-view.tsx";
import { Tabs } from "../../ui/tabs.tsx";
import { grant, LeaseDialog } from "./lease-dialogs.tsx";
import { LeaseList } from "./lease-list.tsx";
import { QueueList } from "./queue-list.tsx";

export function Page() {
  const { tab, lease } = route.value.params;
  useCommands([canWriteAny() && { title: "Grant a lease", icon: Plus, run: grant }]);
  return (
    <>
      <PageHeader
        title="Leases and locks"
        description="Keys that expire, and the locks and elections that are built on them."
        actions={
          canWriteAny() && (
            <Button icon={Plus} onClick={grant}>
              Grant lease
            </Button>
          )
        }
      />
      <Tabs
        label="Kind"
        tabs={[
          { id: "leases", title: "Leases" },
          { id: "locks", title: "Locks and elections" },
        ]}
        selected={tab === "locks" ? tab : "leases"}
        onSelect={(id) => setParams({ ...NO_POSITION, tab: id })}
      />
      {tab === "locks" ? <QueueList /> : <LeaseList />}
      {lease && <LeaseDialog key={lease} id={lease} />}
    </>
  );
}
