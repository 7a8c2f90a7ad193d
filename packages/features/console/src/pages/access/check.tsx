/** Explains what a user can do with a key, and why. */

import { ScanSearch } from "lucide";
import { me } from "../../api/session.ts";
import type { Permission } from "../../api/types.ts";
import { route, setParams } from "../../navigation/router.ts";
import { visible } from "../../text/visible.ts";
import { Badge } from "../../ui/badge.tsx";
import { SelectField, TextField } from "../../ui/fields.tsx";
import { Card } from "../../ui/layout.tsx";
import { SafeText } from "../../ui/safe-text.tsx";
import { EmptyState, Notice } from "../../ui/states.tsx";
import { Table } from "../../ui/table.tsx";
import { PermissionList } from "./labels.tsx";
import {
  type Coverage,
  coverageOf,
  type Operation,
  overlaps,
  ROOT,
  type Span,
  spanOfKey,
  spanOfPrefix,
} from "./permissions.ts";

export interface CheckedUser {
  readonly name: string;
  readonly grants: readonly (Permission & { readonly role?: string })[];
}

interface Action {
  readonly title: string;
  readonly needs: readonly Operation[];
}

const ACTIONS: readonly Action[] = [
  { title: "Read and watch", needs: ["read"] },
  { title: "Write and delete", needs: ["write"] },
  { title: "Compare-and-set", needs: ["read", "write"] },
];

const RESULTS = {
  all: (
    <Badge tone="success" hasDot>
      Allowed
    </Badge>
  ),
  some: (
    <Badge tone="warning" hasDot>
      Some keys
    </Badge>
  ),
  none: (
    <Badge tone="danger" hasDot>
      Denied
    </Badge>
  ),
};

const SCOPES = [
  { value: "key", title: "One key" },
  { value: "prefix", title: "Every key with a prefix" },
] as const;

export function Check({ users }: { users: readonly CheckedUser[] }) {
  const { params } = route.value;
  const { key = "" } = params;
  const scope = params["scope"] === "prefix" ? "prefix" : "key";
  const wanted = params["user"] ?? (users.find(({ name }) => name !== ROOT) ?? users[0])?.name;
  if (wanted === undefined)
    return <EmptyState icon={ScanSearch} title="There are no users to check" />;
  const user = users.find(({ name }) => name === wanted);
  const options = users.map(({ name }) => ({ value: name, title: visible(name) }));
  return (
    <Card
      title={
        users.length === 1 && wanted === me().user
          ? "What can you do with this key?"
          : "What can this user do with this key?"
      }
    >
      <div class="access-check">
        <SelectField
          label="User"
          options={options}
          value={wanted}
          onValue={(name) => setParams({ user: name })}
        />
        <SelectField
          label="Scope"
          options={SCOPES}
          value={scope}
          onValue={(value) => setParams({ scope: value })}
        />
        <TextField
          label={scope === "key" ? "Key" : "Prefix"}
          placeholder={scope === "key" ? "app/config" : "All keys"}
          isMono
          value={key}
          onValue={(value) => setParams({ key: value })}
        />
      </div>
      {user === undefined ? (
        <Notice tone="warning">
          There is no user <SafeText text={wanted} /> to check.
        </Notice>
      ) : scope === "key" && key === "" ? (
        <p class="muted">Enter a key. It does not have to exist.</p>
      ) : (
        <Results user={user} span={scope === "key" ? spanOfKey(key) : spanOfPrefix(key)} />
      )}
    </Card>
  );
}

function Results({ user: { grants }, span }: { user: CheckedUser; span: Span }) {
  const resultOf = ({ needs }: Action): Coverage => {
    if (needs.every((need) => coverageOf(grants, need, span) === "all")) return "all";
    // Only the first key of the span and the first key of each permission need to be checked. If
    // the action is allowed on any key, it is also allowed on one of these keys.
    const firstKeys = [span, ...grants].map(({ from }) => spanOfKey(from));
    const allows = (key: Span) => needs.every((need) => coverageOf(grants, need, key) === "all");
    return firstKeys.some((key) => overlaps(key, span) && allows(key)) ? "some" : "none";
  };
  const reasonOf = (action: Action) => {
    if (resultOf(action) === "none") {
      const missing = action.needs.filter((need) => coverageOf(grants, need, span) === "none");
      const access = missing.join(" or ") || "both read and write";
      return <span class="muted">No role grants {access} access.</span>;
    }
    const relevant = grants.filter(
      (grant) => overlaps(grant, span) && action.needs.some((need) => grant[need]),
    );
    const origin = ({ role }: (typeof grants)[number]) =>
      role && (
        <span class="muted">
          from the role <SafeText text={role} maxLength={60} />
        </span>
      );
    return <PermissionList permissions={relevant} extra={origin} />;
  };
  return (
    <Table
      label="Result"
      rows={ACTIONS}
      rowKey={({ title }) => title}
      columns={[
        {
          header: "Operation",
          cell: (action) => (
            <>
              <strong class="nowrap">{action.title}</strong>
              <div class="phone-only">{RESULTS[resultOf(action)]}</div>
            </>
          ),
        },
        { header: "Result", isSecondary: true, cell: (action) => RESULTS[resultOf(action)] },
        { header: "Reason", cell: reasonOf },
      ]}
    />
  );
}
