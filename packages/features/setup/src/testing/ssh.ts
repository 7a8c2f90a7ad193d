/** Stand-ins for ssh, scp and sudo, with which the printed steps reach a directory instead of a host. */

import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const PROGRAMS = {
  ssh: '[ "$1" = -t ] && shift\nmkdir -p "$HOSTS/$1" && cd "$HOSTS/$1" && exec sh -c "$2"',
  scp: 'exec cp "$HOSTS/$(echo "$1" | tr : /)" "$2"',
  // The script that installs certificates takes its target directory as an argument.
  sudo: 'exec "$@" "$PWD"',
};

/**
 * Returns the directory to put first on the PATH. `root/ADDRESS` is then both the home directory
 * and /etc/etcd of that host.
 */
export function fakeSsh(root: string): string {
  const bin = join(root, "bin");
  mkdirSync(bin, { recursive: true });
  for (const [name, text] of Object.entries(PROGRAMS)) {
    const script = `#!/bin/sh\nHOSTS=$(dirname "$0")/..\n${text}\n`;
    writeFileSync(join(bin, name), script, { mode: 0o755 });
  }
  return bin;
}
