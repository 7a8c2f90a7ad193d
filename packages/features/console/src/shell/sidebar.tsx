import { LogOut, Monitor, Moon, Search, Sun, UserRound } from "lucide";
import { currentToken } from "../api/credentials.ts";
import { me, signOut } from "../api/session.ts";
import { href, route } from "../navigation/router.ts";
import { GROUPS } from "../pages/index.ts";
import { Badge } from "../ui/badge.tsx";
import { Button } from "../ui/button.tsx";
import { Icon } from "../ui/icon.tsx";
import { SafeText } from "../ui/safe-text.tsx";
import type { Connection } from "./connection.ts";
import { openPalette } from "./palette.tsx";
import { THEMES, theme } from "./theme.ts";
import { visiblePages } from "./visible-pages.ts";

const THEME_ICONS = { system: Monitor, light: Sun, dark: Moon };
const CONNECTION_TONES = { connected: "success", "no leader": "warning", unreachable: "danger" };

export function Brand() {
  return (
    <span class="brand">
      <span class="logo" />
      Kvorum
    </span>
  );
}

export interface SidebarProps {
  connection: Connection;
}

export function Sidebar({ connection }: SidebarProps) {
  const { user, readOnly } = me();
  const nextTheme = () => {
    theme.value = THEMES[(THEMES.indexOf(theme.value) + 1) % THEMES.length]!;
  };
  return (
    <aside class="sidebar">
      <div class="row">
        <Brand />
        {readOnly && <Badge tone="warning">Read-only</Badge>}
      </div>
      <button type="button" class="palette-button" onClick={openPalette}>
        <Icon icon={Search} />
        <span class="grow">Search</span>
        <kbd>{/Mac|iP/.test(navigator.platform) ? "⌘ K" : "Ctrl K"}</kbd>
      </button>
      <nav aria-label="Pages">{GROUPS.map(navigationGroup)}</nav>
      <footer>
        <div class={`tone-${CONNECTION_TONES[connection]}`} title={`Member is ${connection}`}>
          <span class="dot" />
          <span class="grow truncate">{location.host}</span>
          <span class="sr-only">{connection}</span>
        </div>
        <div>
          <Icon icon={UserRound} />
          <span class="grow truncate">
            {user === null ? "Auth is off" : <SafeText text={user} />}
          </span>
          <Button
            variant="ghost"
            isSmall
            icon={THEME_ICONS[theme.value]}
            label={`Theme: ${theme.value}`}
            onClick={nextTheme}
          />
          {currentToken() !== null && (
            <Button
              variant="ghost"
              isSmall
              icon={LogOut}
              label="Sign out"
              onClick={() => void signOut()}
            />
          )}
        </div>
      </footer>
    </aside>
  );
}

function navigationGroup(name: string) {
  const pages = visiblePages().filter(({ group }) => group === name);
  if (pages.length === 0) return null;
  return (
    <div key={name}>
      <div class="nav-group">{name}</div>
      {pages.map(({ id, title, icon }) => (
        <a key={id} href={href(id)} aria-current={id === route.value.page ? "page" : undefined}>
          <Icon icon={icon} />
          {title}
        </a>
      ))}
    </div>
  );
}
