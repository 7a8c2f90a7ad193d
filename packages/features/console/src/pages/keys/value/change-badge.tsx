import type { Change } from "../../../api/types.ts";
import { Badge } from "../../../ui/badge.tsx";

export const KIND_TONES = { create: "success", update: "accent", delete: "danger" } as const;

export const changeKind = (change: Change): keyof typeof KIND_TONES =>
  change.type === "delete" ? "delete" : change.version === 1 ? "create" : "update";

export function ChangeBadge({ change }: { change: Change }) {
  const kind = changeKind(change);
  return <Badge tone={KIND_TONES[kind]}>{kind}</Badge>;
}
