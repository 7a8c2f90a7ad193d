/** The state of the cluster's backups, as one headline figure. */

import { usePolled } from "../../api/hooks.ts";
import { me } from "../../api/session.ts";
import { href } from "../../navigation/router.ts";
import { Stat } from "../../ui/layout.tsx";
import { SafeText } from "../../ui/safe-text.tsx";
import { type Summary, summarizeBackups } from "../backups/state.ts";
import type { Member } from "../backups/types.ts";

const REFRESH_MS = 5000;

export function BackupState() {
  if (me().features.includes("backups")) return <PolledState />;
  return <Figure title="Off" tone="neutral" hint="On this member" />;
}

function PolledState() {
  const {
    data,
    refreshError,
    error = refreshError,
  } = usePolled<{ members: Member[] }>("backups/status", {}, REFRESH_MS);
  if (error !== undefined)
    return <Figure title="Unknown" tone="warning" hint="The status cannot be read" />;
  return data ? <Figure {...summarizeBackups(data.members)} /> : <Stat label="Backups" value="–" />;
}

function Figure({ title, tone, hint }: Summary) {
  const value = (
    <a
      class={`overview-backups tone-${tone}`}
      href={href("backups")}
      aria-label={`Backups: ${title}`}
    >
      <span class="dot" />
      {title}
    </a>
  );
  return <Stat label="Backups" value={value} hint={<SafeText text={hint} />} />;
}
