import { RefreshCw, SearchX, Timer, Trash2 } from "lucide";
import { href, route } from "../../navigation/router.ts";
import { formatCount } from "../../text/format.ts";
import { Meter } from "../../ui/layout.tsx";
import { ListFilter, listView } from "../../ui/list-view.tsx";
import { Menu } from "../../ui/menu.tsx";
import { EmptyState, Loaded } from "../../ui/states.tsx";
import { Table } from "../../ui/table.tsx";
import { canChange, KeyList, type Lease, renew, revoke, seconds } from "./lease-dialogs.tsx";
import { LEASE_ID } from "./lease-input.ts";
import { useListing } from "./listing.ts";

interface Listing {
  readonly details: readonly Lease[];
  readonly count: number;
}

const SORTED_FIELDS = new Map([
  ["Time left", "ttl"],
  ["Keys", "keyCount"],
]);

/**
 * If less than this fraction of the TTL remains, renewals have stopped, because clients renew after
 * a third of the TTL.
 */
const EXPIRING_SHARE = 0.25;

export function LeaseList() {
  const view = listView();
  const { needle, order } = view;
  const query = {
    details: true,
    sort: SORTED_FIELDS.get(order.column),
    descending: order.isDescending,
  };
  const resource = useListing<Listing>("leases", view, query, ({ count }) => count);
  const open = LEASE_ID.test(needle) && (
    <a class="button" href={href("leases", { lease: needle })}>
      Open lease {needle}
    </a>
  );
  const empty = needle ? (
    <EmptyState icon={SearchX} title="No matching leases" actions={open}>
      The filter applies to the IDs and keys of all leases.
    </EmptyState>
  ) : (
    <EmptyState icon={Timer} title="No leases">
      A lease deletes its keys unless a client keeps renewing it. Writing a key with a TTL creates
      one.
    </EmptyState>
  );
  return (
    <>
      <div class="row">
        <ListFilter />
        {resource.data && <span class="muted">{formatCount(resource.data.count, "lease")}</span>}
      </div>
      <Loaded resource={resource}>
        {({ details, count }) => (
          <Table
            label="Leases"
            rows={details}
            view={view}
            count={count}
            rowKey={({ lease }) => lease}
            empty={empty}
            columns={[
              {
                header: "Lease",
                sortBy: ({ lease }) => lease,
                cell: (row) => (
                  <>
                    <a
                      class="mono"
                      href={href("leases", { ...route.value.params, lease: row.lease })}
                    >
                      {row.lease}
                    </a>
                    <div class="muted small phone-only">{formatCount(row.keyCount, "key")}</div>
                  </>
                ),
              },
              {
                header: "Time left",
                sortBy: ({ ttl }) => ttl,
                cell: (lease) => <TimeLeft lease={lease} />,
              },
              {
                header: "Keys",
                isSecondary: true,
                sortBy: ({ keyCount }) => keyCount,
                cell: (lease) => <KeyList lease={lease} max={2} />,
              },
              {
                header: "Actions",
                isActions: true,
                cell: (lease) =>
                  canChange(lease) && (
                    <Menu
                      label={`Actions for ${lease.lease}`}
                      items={[
                        {
                          title: "Renew",
                          icon: RefreshCw,
                          run: () => renew(lease, resource.reload),
                        },
                        {
                          title: "Revoke",
                          icon: Trash2,
                          isDanger: true,
                          run: () => revoke(lease, resource.reload),
                        },
                      ]}
                    />
                  ),
              },
            ]}
          />
        )}
      </Loaded>
    </>
  );
}

function TimeLeft({ lease: { ttl, grantedTtl } }: { lease: Lease }) {
  const share = ttl / grantedTtl;
  return (
    <div class="leases-ttl nowrap">
      <span>
        {seconds(ttl)}
        <span class="muted small wide-only"> of {seconds(grantedTtl)}</span>
      </span>
      <Meter fraction={share} tone={share < EXPIRING_SHARE ? "warning" : "accent"} />
    </div>
  );
}
