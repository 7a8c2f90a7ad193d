/** Builds the Debian guest once, and caches it. It contains nothing of Kvorum. */

import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";

const SUITE = "bookworm";
const PACKAGES =
  "linux-image-cloud-amd64,tiny-initramfs,systemd-sysv,udev,dbus,apparmor,docker.io,docker-compose,curl,openssl,libstdc++6,libatomic1,iproute2,kmod,openssh-server,openssh-client,sudo,libnss3-tools";

/** The guest prints this marker and an exit code after booting and after each script. */
export const DONE_MARKER = "@@done ";

const FILES = {
  "etc/hostname": "guest\n",
  "etc/hosts": "127.0.0.1 localhost guest\n",
  "etc/resolv.conf": "",
  // Emulation on a busy host is too slow for the default timeouts.
  "etc/systemd/system.conf": "[Manager]\nDefaultTimeoutStartSec=30min\n",
  // Each line on the second serial port is a script in base64.
  "opt/control.sh": `exec <>/dev/ttyS1 >&0 2>&0
stty raw -echo
echo "${DONE_MARKER}0"
while read -r script; do
  bash -e -o pipefail -c "$(base64 -d <<<"$script")" </dev/null
  printf '\\n${DONE_MARKER}%d\\n' $?
done
`,
  "etc/systemd/system/control.service": `[Service]
User=root
WorkingDirectory=/root
ExecStart=/bin/bash /opt/control.sh
[Install]
WantedBy=multi-user.target
`,
};

const SYSTEMCTL = [
  "enable control",
  // The socket unit starts Docker on first use.
  "disable docker.service containerd.service",
  "mask timers.target getty.target e2scrub_reap.service",
];

export interface GuestImage {
  readonly kernel: string;
  /** A raw ext4 file system. Copy it before booting. */
  readonly disk: string;
}

export function guestImage(): GuestImage {
  const recipe = JSON.stringify([SUITE, PACKAGES, FILES, SYSTEMCTL]);
  const id = createHash("sha256").update(recipe).digest("hex").slice(0, 12);
  const cache = process.env["XDG_CACHE_HOME"] || join(homedir(), ".cache");
  const folder = join(cache, `kvorum-guest-${id}`);
  if (!existsSync(folder)) {
    mkdirSync(cache, { recursive: true });
    const partial = mkdtempSync(`${folder}-`);
    try {
      build(partial);
      renameSync(partial, folder);
    } finally {
      // An interrupted mmdebstrap can leave mounts behind.
      run("rm", "-rf", "--one-file-system", partial);
    }
  }
  return { kernel: join(folder, "kernel"), disk: join(folder, "disk") };
}

function build(folder: string): void {
  const root = join(folder, "root");
  const options = ["--variant=essential", "--dpkgopt=force-unsafe-io", `--include=${PACKAGES}`];
  run("mmdebstrap", "--quiet", ...options, SUITE, root);
  for (const [path, text] of Object.entries(FILES)) writeFileSync(join(root, path), text);
  for (const line of SYSTEMCTL) run("chroot", root, "systemctl", "--quiet", ...line.split(" "));
  copyFileSync(join(root, "vmlinuz"), join(folder, "kernel"));
  run("mkfs.ext4", "-q", "-d", root, join(folder, "disk"), "6G");
  rmSync(root, { recursive: true });
}

function run(program: string, ...args: readonly string[]): void {
  execFileSync(program, args, { stdio: "inherit" });
}
