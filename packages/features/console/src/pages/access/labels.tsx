/** Components that display spans, permissions and role names. */

import type { ComponentChildren } from "preact";
import type { Permission } from "../../api/types.ts";
import { Badge } from "../../ui/badge.tsx";
import { SafeText } from "../../ui/safe-text.tsx";
import { kindOf, ROOT, type Span } from "./permissions.ts";

export function SpanLabel({ span }: { span: Span }) {
  const kind = kindOf(span);
  if (kind === "all") return <span>All keys</span>;
  const key = (text: string) => (
    <span class="mono">
      <SafeText text={text} maxLength={200} />
    </span>
  );
  return (
    <span>
      <span class="muted">{kind === "range" ? "from" : kind} </span>
      {key(span.from)}
      {kind === "range" && (
        <>
          <span class="muted"> up to </span>
          {key(span.to!)}
        </>
      )}
    </span>
  );
}

export function AccessBadge({ read, write }: Pick<Permission, "read" | "write">) {
  if (read && write) return <Badge tone="accent">Read and write</Badge>;
  return read ? <Badge tone="success">Read</Badge> : <Badge tone="warning">Write</Badge>;
}

export function PermissionList<Item extends Permission>(props: {
  permissions: readonly Item[];
  /** Displayed after each permission. */
  extra?(permission: Item): ComponentChildren;
}) {
  if (props.permissions.length === 0) return <span class="muted">No permissions</span>;
  return (
    <ul class="access-grants">
      {props.permissions.map((permission) => (
        <li>
          <AccessBadge {...permission} />
          <SpanLabel span={permission} />
          {props.extra?.(permission)}
        </li>
      ))}
    </ul>
  );
}

export function RoleBadges({ roles }: { roles: readonly string[] }) {
  if (roles.length === 0) return <span class="muted">No roles</span>;
  return (
    <div class="row">
      {roles.map((role) => (
        <Badge key={role} tone={role === ROOT ? "danger" : "neutral"}>
          <SafeText text={role} maxLength={60} />
        </Badge>
      ))}
    </div>
  );
}
