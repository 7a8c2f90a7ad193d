// The platforms that test:platform can emulate on Linux. Each may have these properties:
// - `prepare()` installs what it needs, and returns the parent directory of the project.
// - `npmFlags` select the native addons.
// - `start(project)` returns the command that runs Node.js on the platform.
// - `stop(project)` stops the processes that remain.

import { copyFileSync } from "node:fs";
import { join } from "node:path";
import { wine } from "./wine.mjs";

const macos = {
  start(project) {
    const preload = join(project, "macos-preload.cjs");
    copyFileSync(new URL("macos-preload.cjs", import.meta.url), preload);
    const script = 'mount -t tmpfs none /sys; mount -t tmpfs none /proc; exec "$@"';
    const variable = `NODE_OPTIONS=--require ${JSON.stringify(preload)}`;
    return ["unshare", "--mount", "sh", "-ec", script, "sh", "env", variable, process.execPath];
  },
};

export const EMULATIONS = { wine, macos };
