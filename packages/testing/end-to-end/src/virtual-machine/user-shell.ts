/** An ordinary user with sudo and SSH access to both guests, who pastes the steps that kvorum prints. */

import { shellWord } from "@kvorum/base";
import type { Guest } from "./guest.ts";

/** Each guest's second address. The kernel chooses the first one as the source of connections. */
export const ADDRESSES = ["10.0.1.20", "10.0.1.21"] as const;

const USER = "deploy";

/** Connects the guests, and creates the user. Root cannot log in. */
export async function prepareHosts(guests: readonly [Guest, Guest]): Promise<void> {
  for (const [index, guest] of guests.entries()) {
    await guest.run(`ip addr add 10.0.1.1${index}/24 dev eth0; ip addr add ${ADDRESSES[index]}/24 dev eth0
      ip link set eth0 up
      useradd --create-home --shell /bin/bash --password '*' ${USER}
      echo '${USER} ALL=(ALL) NOPASSWD: ALL' > /etc/sudoers.d/${USER}
      systemctl start ssh`);
  }
  const key = await new UserShell(
    guests[0],
  ).run(`ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519 > /dev/null
    echo StrictHostKeyChecking accept-new > ~/.ssh/config; chmod 600 ~/.ssh/config
    cat ~/.ssh/id_ed25519.pub`);
  for (const guest of guests) {
    await new UserShell(guest).run(
      `echo ${shellWord(key)} | install -Dm 600 /dev/stdin ~/.ssh/authorized_keys`,
    );
  }
}

export class UserShell {
  readonly #guest: Guest;

  constructor(guest: Guest) {
    this.#guest = guest;
  }

  /** Runs a script in a login shell, and rejects if any of its commands fails. */
  run(script: string): Promise<string> {
    const setup =
      "set -eo pipefail; umask 022; mkdir -p ~/.ssh; export ETCDCTL_DIAL_TIMEOUT=10m ETCDCTL_COMMAND_TIMEOUT=10m";
    return this.#guest.run(`runuser --login ${USER} -c ${shellWord(`${setup}\n${script}`)}`);
  }

  /** Runs every command of the numbered steps in `output`, in one shell. */
  follow(output: string, before = ""): Promise<string> {
    const commands = output.match(/^ {5}\S.*/gm);
    if (commands === null) throw new Error(`there are no commands in:\n${output}`);
    return this.run([before, ...commands].join("\n"));
  }
}
