/** Displays audit records. docs/operate/audit.md describes their fields. */

import { fromBase64 } from "@kvorum/key-formats/bytes";
import { compareKeys, prefixEnd } from "../../text/bytes.ts";
import { formatCount } from "../../text/format.ts";
import { Badge } from "../../ui/badge.tsx";
import { SafeText } from "../../ui/safe-text.tsx";
import type { Column } from "../../ui/table.tsx";

interface Keys {
  readonly op?: string;
  readonly key?: string;
  readonly key_base64?: string;
  readonly range_end?: string;
  readonly range_end_base64?: string;
  readonly count?: number;
  readonly lease?: string;
  readonly ops?: readonly Keys[];
  readonly failure_ops?: readonly Keys[];
}

export interface AuditRecord extends Keys {
  readonly ts: string;
  readonly seq: number;
  readonly api: string;
  readonly method: string;
  readonly verb?: string;
  readonly user?: string;
  readonly claimed_user?: string;
  readonly remote?: string;
  readonly target?: string;
  readonly params?: { readonly [name: string]: unknown };
  readonly code?: string;
  readonly denied?: boolean;
  readonly outcome?: string;
}

type Names = ReadonlyMap<string, string>;

const SHOWN_OPERATIONS = 3;

/** The key or the prefix that the user searches for. */
interface Sought {
  readonly key?: string | undefined;
  readonly prefix?: string | undefined;
}

const rangeOf = (keys: Keys) => ({
  key: keys.key ?? fromBase64(keys.key_base64 ?? ""),
  end: keys.range_end ?? fromBase64(keys.range_end_base64 ?? ""),
});

function isSought(operation: Keys, sought: Sought): boolean {
  const { key, end } = rangeOf(operation);
  const start = sought.key ?? sought.prefix;
  if (start === undefined) return false;
  if (sought.key === undefined ? key.startsWith(start) : key === start) return true;
  return compareKeys(key, start) < 0 && (end === "\0" || compareKeys(end, start) > 0);
}

function keysText(keys: Keys): string {
  const { key, end } = rangeOf(keys);
  const range =
    end === ""
      ? ""
      : end === prefixEnd(key)
        ? " (prefix)"
        : end === "\0"
          ? " and all later keys"
          : ` up to ${end}`;
  const text = key === "\0" && end === "\0" ? "all keys" : `${key}${range}`;
  return `${text}${keys.count === undefined || key === "" ? "" : `, ${formatCount(keys.count, "key")}`}`;
}

const flatten = (ops: readonly Keys[] = []): Keys[] =>
  ops.flatMap((one) => (one.ops ? flatten(one.ops) : one));

/** The operations that match the search come first, so that they are never omitted. */
function subjectText(record: AuditRecord, sought: Sought, memberNames?: Names): string {
  const memberName = record.verb === "admin" && memberNames?.get(record.target ?? "");
  const ops = [...flatten(record.ops), ...flatten(record.failure_ops)].toSorted(
    (a, b) => Number(isSought(b, sought)) - Number(isSought(a, sought)),
  );
  const parts = [
    memberName ? `${memberName} (${record.target})` : record.target,
    ...Object.entries(record.params ?? {}).map(
      ([name, value]) => `${name.replaceAll("_", " ")} ${String(value)}`,
    ),
    keysText(record),
    ...ops
      .slice(0, SHOWN_OPERATIONS)
      .map((one) => `${one.op} ${keysText(one)}${one.lease ? ` with lease ${one.lease}` : ""}`),
    ops.length > SHOWN_OPERATIONS && `${ops.length - SHOWN_OPERATIONS} more`,
    record.lease && `lease ${record.lease}`,
    record.method === "Gap" &&
      (record.count === undefined
        ? "records may be missing after an unclean stop"
        : `${formatCount(record.count, "record")} dropped`),
  ];
  return parts.filter(Boolean).join("; ");
}

function Sender({ record }: { record: AuditRecord }) {
  const { user, claimed_user: claimed, api, remote } = record;
  return (
    <>
      {user === undefined || claimed !== undefined ? (
        <span class="muted">
          {api !== "audit" && (
            <SafeText
              text={claimed === undefined ? "anonymous" : `claimed ${claimed}`}
              maxLength={60}
            />
          )}
        </span>
      ) : (
        <SafeText text={user} maxLength={60} />
      )}
      {user !== undefined && claimed !== undefined && (
        <div class="muted small">
          <SafeText text={`connected as ${user}`} maxLength={80} />
        </div>
      )}
      <div class="audit-sender muted small">{[api, remote].filter(Boolean).join(" from ")}</div>
    </>
  );
}

function Result({ record: { code, denied, outcome } }: { record: AuditRecord }) {
  if (code === undefined) return null;
  if (denied) return <Badge tone="danger">Denied</Badge>;
  const text = outcome === undefined ? code : `${code}, outcome ${outcome}`;
  return <Badge tone={code === "OK" ? "success" : "warning"}>{text}</Badge>;
}

export const columnsFor = (sought: Sought, memberNames?: Names): readonly Column<AuditRecord>[] => [
  {
    header: "Time (UTC)",
    cell: ({ ts }) => (
      <time dateTime={ts}>
        <span class="nowrap">{ts.slice(0, 10)}</span> <span class="nowrap">{ts.slice(11, 19)}</span>
      </time>
    ),
  },
  { header: "User", cell: (record) => <Sender record={record} /> },
  {
    header: "Method",
    cell: ({ method }) => (
      <span class="audit-method">
        <SafeText text={method} maxLength={120} />
      </span>
    ),
  },
  {
    header: "Subject",
    cell: (record) => (
      <span class="audit-subject mono">
        <SafeText text={subjectText(record, sought, memberNames)} maxLength={300} />
      </span>
    ),
  },
  { header: "Result", cell: (record) => <Result record={record} /> },
  {
    header: "Record",
    cell: (record) => (
      <details class="audit-record">
        <summary>JSON</summary>
        <div class="mono small">
          <SafeText text={JSON.stringify(record, null, 2)} isMultiline maxLength={10_000} />
        </div>
      </details>
    ),
  },
];
