import "./shell.css";
import { Menu as MenuIcon, Search } from "lucide";
import { useEffect, useState } from "preact/hooks";
import { needsSignIn } from "../api/credentials.ts";
import { useOnce } from "../api/hooks.ts";
import { me, refreshSession, session } from "../api/session.ts";
import { route } from "../navigation/router.ts";
import { Button } from "../ui/button.tsx";
import { DialogHost, useModal } from "../ui/dialogs/modal.tsx";
import { Loaded } from "../ui/states.tsx";
import { ToastHost } from "../ui/toast.tsx";
import { useConnection } from "./connection.ts";
import { CurrentPage } from "./current-page.tsx";
import { DataNotice } from "./data-notice.tsx";
import { useKeptFocus } from "./keep-focus.ts";
import { openPalette, useShortcuts } from "./palette.tsx";
import { Brand, Sidebar, type SidebarProps } from "./sidebar.tsx";
import { SignIn } from "./sign-in.tsx";

export function App() {
  const start = useOnce(refreshSession, []);
  return (
    <>
      {session.value !== null && <Frame />}
      {session.value === null && !needsSignIn.value && (
        <main class="page">
          <Loaded resource={start}>{() => null}</Loaded>
        </main>
      )}
      {/* The page stays mounted, so that an expired token does not discard unsaved input. */}
      {needsSignIn.value && <SignIn />}
    </>
  );
}

function Frame() {
  const connection = useConnection();
  const [isDrawerOpen, setDrawerOpen] = useState(false);
  useEffect(() => setDrawerOpen(false), [route.value]);
  useShortcuts();
  useKeptFocus();
  return (
    <div class="frame">
      <a class="skip-link" href="#main">
        Skip to content
      </a>
      <header class="top-bar">
        <Button variant="ghost" icon={MenuIcon} label="Menu" onClick={() => setDrawerOpen(true)} />
        <Brand />
        <Button variant="ghost" icon={Search} label="Search" onClick={openPalette} />
      </header>
      <div class="sidebar-slot">
        <Sidebar connection={connection} />
      </div>
      {isDrawerOpen && <Drawer connection={connection} onClose={() => setDrawerOpen(false)} />}
      <main id="main" tabIndex={-1}>
        <div class="page">
          <DataNotice connection={connection} />
          <CurrentPage key={me().user} />
        </div>
      </main>
      <DialogHost />
      <ToastHost />
    </div>
  );
}

function Drawer({ connection, onClose }: SidebarProps & { onClose(): void }) {
  return (
    // biome-ignore lint/a11y/useKeyWithClickEvents: Escape also closes the dialog
    <dialog
      class="drawer"
      aria-label="Menu"
      {...useModal(onClose)}
      onClick={(event) => event.target === event.currentTarget && onClose()}
    >
      <Sidebar connection={connection} />
    </dialog>
  );
}
