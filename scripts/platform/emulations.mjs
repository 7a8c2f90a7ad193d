// The platforms that test:platform can emulate on Linux. Each may have these properties:
// - `prepare()` installs what it needs, and returns the parent directory of the project.
// - `npmFlags` select the native addons.
// - `start(project)` returns the command that runs Node.js on the platform.
// - `stop(project)` stops the processes that remain.

import { copyFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { wine } from "./wine.mjs";

const macos = {
  start(project) {
    const preload = join(project, "macos-preload.cjs");
    copyFileSync(new URL("macos-preload.cjs", import.meta.url), preload);
    // On macOS, ps works without /proc.
    const ps = join(project, "ps");
    copyFileSync("/bin/ps", `${ps}.real`);
    const withProc = `exec unshare --mount sh -ec 'mount -t proc none /proc; exec "$@"' sh`;
    writeFileSync(ps, `#!/bin/sh\n${withProc} "${ps}.real" "$@"\n`, { mode: 0o755 });
    const script = `mount -t tmpfs none /sys; mount -t tmpfs none /proc; mount --bind "${ps}" /bin/ps; exec "$@"`;
    const variable = `NODE_OPTIONS=--require ${JSON.stringify(preload)}`;
    return ["unshare", "--mount", "sh", "-ec", script, "sh", "env", variable, process.execPath];
  },
};

export const EMULATIONS = { wine, macos };
