/** Searches the audit log of the member that serves the console. */

import { RefreshCw, ScrollText } from "lucide";
import { call, rpc, sleep } from "../../api/client.ts";
import { useResource } from "../../api/hooks.ts";
import { me } from "../../api/session.ts";
import { href, navigate, route, setParams } from "../../navigation/router.ts";
import { Button } from "../../ui/button.tsx";
import { Checkbox, SelectField, TextField } from "../../ui/fields.tsx";
import { FileKeys } from "../../ui/file-keys.tsx";
import { Card, PageHeader } from "../../ui/layout.tsx";
import { SafeText } from "../../ui/safe-text.tsx";
import { EmptyState, Loaded, Notice } from "../../ui/states.tsx";
import { Table } from "../../ui/table.tsx";
import { LEASE_ID } from "../leases/lease-input.ts";
import { type AuditRecord, columnsFor } from "./records.tsx";
import "./audit.css";

interface SearchResult {
  readonly member: string;
  readonly records: readonly AuditRecord[];
  readonly next: string | null;
}

const PAGE_RECORDS = 50;
/** A search reads files on the member, so it waits until the user stops typing. */
const TYPING_DELAY_MS = 250;
/** Each search adds a record to the log, so it is repeated rarely. */
const REFRESH_MS = 30_000;
const SEARCH_TIMEOUT_MS = 30_000;
const VERBS = [
  { value: "", title: "All" },
  ...["read", "write", "watch", "lease", "auth", "admin"].map((value) => ({ value, title: value })),
];

export function Page() {
  if (me().features.includes("audit")) return <Search />;
  return (
    <>
      <PageHeader title="Audit log" />
      <EmptyState icon={ScrollText} title="This member has no audit log file">
        Start it with <code>--audit-log-path=FILE</code> to record who does what.
        <FileKeys lines={["audit-log-path: FILE"]} />
      </EmptyState>
    </>
  );
}

/** A record has only the ID of a member, in hexadecimal. */
async function readMemberNames(signal: AbortSignal): Promise<ReadonlyMap<string, string>> {
  type List = { members: { ID: string; name?: string }[] };
  const { members } = await rpc<List>("cluster/member/list", {}, signal);
  return new Map(members.map(({ ID, name = "" }) => [BigInt(ID).toString(16), name]));
}

function Search() {
  const { user, prefix, lease, verb, failed, key, revision, cursor, reads } = route.value.params;
  const filter = {
    user,
    prefix,
    lease: lease?.trim() || undefined,
    verb,
    failed,
    key,
    revision,
    reads,
  };
  const memberNames = useResource(readMemberNames, [], { refreshMs: REFRESH_MS }).data;
  // The console's own reads and watches would fill every page.
  const showsReads = reads === "true" || verb === "read" || verb === "watch";
  const result = useResource(
    async (signal) => {
      if (filter.lease && !LEASE_ID.test(filter.lease))
        throw new Error("A lease ID has up to 16 hexadecimal digits");
      if (user || prefix || lease) await sleep(TYPING_DELAY_MS, signal);
      const query = { ...filter, reads: showsReads, cursor, limit: PAGE_RECORDS };
      const options = { query, signal, timeoutMs: SEARCH_TIMEOUT_MS };
      return await call<SearchResult>("GET", "audit", options);
    },
    [user, prefix, lease, verb, failed, key, revision, cursor, reads],
    // Older records do not change.
    { refreshMs: cursor === undefined ? REFRESH_MS : null },
  );
  const set = (name: string) => (value: string) =>
    setParams({ [name]: value || undefined, cursor: undefined });
  const showNewest = () =>
    cursor === undefined ? result.reload() : navigate(href("audit", filter));
  return (
    <>
      <PageHeader
        title="Audit log"
        description="The requests that this member served, newest first. Each member has its own log."
        actions={
          <Button icon={RefreshCw} onClick={showNewest}>
            Show newest
          </Button>
        }
      />
      <div class="audit-filters">
        <TextField label="User" value={user ?? ""} onValue={set("user")} />
        <TextField label="Key prefix" isMono value={prefix ?? ""} onValue={set("prefix")} />
        <TextField label="Lease ID" isMono value={lease ?? ""} onValue={set("lease")} />
        <SelectField label="Verb" value={verb ?? ""} options={VERBS} onValue={set("verb")} />
        <Checkbox
          label="Only failed requests"
          value={failed === "true"}
          onValue={(isOn) => set("failed")(isOn ? "true" : "")}
        />
        <Checkbox
          label="Include successful reads and watches"
          value={showsReads}
          disabled={verb === "read" || verb === "watch"}
          onValue={(isOn) => set("reads")(isOn ? "true" : "")}
        />
      </div>
      {revision !== undefined && (
        <Notice
          tone="neutral"
          actions={<Button onClick={() => navigate(href("audit"))}>Show all records</Button>}
        >
          The write that changed <SafeText text={key ?? ""} maxLength={200} /> at revision{" "}
          {revision}.
        </Notice>
      )}
      <Loaded resource={result}>
        {({ member, records, next }) => (
          <Card
            title={`Member ${member}`}
            actions={
              next !== null && (
                <Button
                  isSmall
                  onClick={() => navigate(href("audit", { ...filter, cursor: next }))}
                >
                  Older records
                </Button>
              )
            }
          >
            <Table
              label="Audit records"
              isStacked
              rows={records}
              rowKey={({ ts, seq }) => `${ts} ${seq}`}
              columns={columnsFor({ key, prefix }, memberNames)}
              empty={
                <EmptyState icon={ScrollText} title="No matching records">
                  {next === null
                    ? "Other members have their own logs, so open their consoles too. Reads appear only if you include them, and if the policy logs them."
                    : "Older records have not been searched yet."}
                </EmptyState>
              }
            />
          </Card>
        )}
      </Loaded>
    </>
  );
}
