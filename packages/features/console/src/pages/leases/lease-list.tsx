import { RefreshCw, SearchX, Timer, Trash2 } from "lucide";
import { href } from "../../navigation/router.ts";
import { formatCount } from "../../text/format.ts";
import { Meter } from "../../ui/layout.tsx";
import { Menu } from "../../ui/menu.tsx";
import { EmptyState, Loaded } from "../../ui/states.tsx";
import { Table } from "../../ui/table.tsx";
import {
  canChange,
  KeyList,
  LEASE_ID,
  type Lease,
  renew,
  revoke,
  seconds,
} from "./lease-dialogs.tsx";
import { usePaging } from "./paging.tsx";

interface Listing {
  readonly details: readonly Lease[];
  readonly count: number;
  readonly cursor: string | null;
}

/**
 * If less than this fraction of the TTL remains, renewals have stopped, because clients renew after
 * a third of the TTL.
 */
const EXPIRING_SHARE = 0.25;

export function LeaseList() {
  const { resource, needle, matches, search, pager } = usePaging<Listing>("leases", {
    details: true,
  });
  const open = LEASE_ID.test(needle) && (
    <a class="button" href={href("leases", { lease: needle })}>
      Open lease {needle}
    </a>
  );
  const empty = needle ? (
    <EmptyState icon={SearchX} title="No matching leases" actions={open}>
      The filter applies to the IDs and to the first keys of each lease.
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
        {search}
        {resource.data && <span class="muted">{formatCount(resource.data.count, "lease")}</span>}
      </div>
      <Loaded resource={resource}>
        {({ details }) => (
          <Table
            label="Leases"
            rows={details.filter(({ lease, keys }) => matches([lease, ...keys]))}
            rowKey={({ lease }) => lease}
            empty={empty}
            columns={[
              {
                header: "Lease",
                sortBy: ({ lease }) => lease,
                cell: (row) => (
                  <>
                    <a class="mono" href={href("leases", { lease: row.lease })}>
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
      {pager}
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
