/** The steps that follow `kvorum init`. */

import { join, resolve } from "node:path";
import { clientUrl, endpointsOf, type Inventory, type Member } from "../cluster/inventory.ts";
import * as layout from "../cluster/layout.ts";
import { type Joining, joinUser } from "../cluster/member-config.ts";
import { runUploaded, type Step, sh, upload } from "./steps.ts";

interface Removal {
  readonly remaining: readonly Member[];
  readonly names: readonly string[];
  /** The temporary users of the removed members. They have the role root, and may still exist. */
  readonly joinUsers: readonly string[];
}

/** The steps for the shells of one platform. */
export interface InitSteps {
  /** @throws CommandError if the steps for this cluster cannot be expressed. */
  check(out: string, inventory: Pick<Inventory, "isLocal">): void;
  newCluster(out: string, inventory: Inventory): Step[];
  joining(out: string, inventory: Inventory, added: readonly Member[], joining: Joining): Step[];
  /** Returns the steps that install and start members. */
  start(out: string, inventory: Inventory, members: readonly Member[]): Step[];
  removal(out: string, removal: Removal): Step[];
  /** Returns the command that renews the certificates. */
  renewal(out: string): string;
}

export const posixSteps: InitSteps = {
  check: () => {},
  newCluster: newClusterSteps,
  joining: joinSteps,
  start: startSteps,
  removal: removalSteps,
  renewal: (out) => sh`kvorum cert renew --dir ${out}`,
};

const adminFile = (out: string, name: string) => join(out, layout.ADMIN_FOLDER, name);

function newClusterSteps(out: string, inventory: Inventory): Step[] {
  return [
    ...startSteps(out, inventory, inventory.members),
    {
      text: "Connect as the administrator, and wait until the members are healthy:",
      commands: [sh`. ${adminFile(out, "env")}`, "until etcdctl endpoint health; do sleep 1; done"],
    },
    {
      text: "Retire the root password that the members know. Its file must stay, but then grants no access:",
      commands: [
        sh`etcdctl user passwd root --interactive=false < ${adminFile(out, layout.ROOT_PASSWORD_FILE)}`,
      ],
    },
    inventory.isForKubernetes
      ? apiServerStep(out, inventory)
      : {
          text: "Issue a certificate for each application:",
          commands: [sh`kvorum cert issue app --dir ${out}`],
        },
    consoleStep(out, inventory),
    checklistStep(out, inventory),
  ];
}

function joinSteps(
  out: string,
  inventory: Inventory,
  added: readonly Member[],
  { replaces }: Joining,
): Step[] {
  const steps: Step[] = [
    {
      text: "Create a temporary user, with which a new member adds itself to the cluster:",
      commands: [
        sh`. ${adminFile(out, "env")}`,
        ...added.flatMap((member) => [
          sh`etcdctl user add ${joinUser(member)} --interactive=false < ${join(out, member.name, layout.JOIN_PASSWORD_FILE)}`,
          sh`etcdctl user grant-role ${joinUser(member)} root`,
        ]),
      ],
    },
  ];
  if (replaces !== "") {
    const cleanup = inventory.isLocal
      ? ""
      : `\nIf you reuse its host, move ${layout.DATA_DIR} aside.`;
    steps.push({
      text: `Make sure that the old ${replaces} is stopped. The new member removes it after waiting 60 s.${cleanup}`,
      commands: [],
    });
  }
  steps.push(...startSteps(out, inventory, added), {
    text: "Wait for the promotion to a voter, and then retire the temporary user:",
    commands: [
      sh`until ETCDCTL_ENDPOINTS=${endpointsOf(added)} etcdctl endpoint health 2> /dev/null; do sleep 1; done`,
      ...added.map((member) => sh`etcdctl user delete ${joinUser(member)}`),
    ],
  });
  return steps;
}

function removalSteps(out: string, { names, joinUsers }: Removal): Step[] {
  return [
    {
      text: "Remove each member from the running cluster. An initial member belongs to it even if it never started:",
      commands: [
        sh`. ${adminFile(out, "env")}`,
        ...joinUsers.map(
          (user) =>
            sh`if etcdctl user list | grep -qxF ${user}; then etcdctl user delete ${user}; fi`,
        ),
        ...names.map((name) => sh`kvorum member remove ${name} --apply`),
      ],
    },
  ];
}

function startSteps(out: string, inventory: Inventory, members: readonly Member[]): Step[] {
  const credentials: Step[] = [];
  if (inventory.backupUrl.startsWith("s3:")) {
    const place = inventory.isLocal ? "in this shell" : "in /etc/default/etcd on each host";
    credentials.push({
      text: `For backups, set AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_REGION ${place},\nor store backup-s3-* settings with kvorum init --set.`,
      commands: [],
    });
  }
  if (inventory.isLocal) {
    const commands = members.map(
      ({ name }) =>
        sh`etcd --config-file ${join(out, name, layout.CONFIG_FILE)} 2>> ${join(out, name, "etcd.log")} &`,
    );
    const isWhole = members.length === inventory.members.length;
    const text = isWhole
      ? sh`Run kvorum up ${out} in another terminal, or start each member:`
      : "Start each member:";
    return [...credentials, { text, commands }];
  }
  const { port } = members[0]!;
  const lines = [
    "On each new host, install Kvorum's commands in /usr/local/bin, and open these TCP ports:",
    `${port + 1} for the other members, and ${port} for the members, the applications and this host.`,
  ];
  return [
    { text: lines.join("\n"), commands: [] },
    ...credentials,
    {
      text: "Copy each member's folder to its host. SSH must log you in as root or as a user with sudo; see User in ssh_config(5):",
      commands: members.map((member) => upload(out, member, ["."])),
    },
    {
      text: `Install the folders in ${layout.INSTALL_DIR}, and start the members. They log to journalctl -u etcd:`,
      // A member is not ready until it has a quorum.
      commands: [
        runUploaded(members, layout.INSTALL_SCRIPT, "systemctl enable --now --no-block etcd"),
      ],
    },
  ];
}

/** Lists the items of docs/start/production-checklist.md that the other steps do not cover. */
function checklistStep(out: string, { backupUrl }: Inventory): Step {
  const items = [
    "Run three or five members in separate zones, each with two cores and a disk of at least 500 IOPS.",
    `Keep ${join(out, layout.CA_FOLDER)} off the members' hosts, and schedule the renewal of the certificates.`,
    ...(backupUrl === ""
      ? [sh`Turn on backups: add backup-url with kvorum init --out ${out} --set backup-url=URL`]
      : []),
    "Encrypt the backups, keep them at another site, and rehearse a restore.",
    "Give each application all endpoints and deadlines, and consider quotas.",
    "Scrape the metrics, load the alert rules, and stop a member to test an alert.",
    "Run kvorum doctor under realistic load.",
  ];
  const title = "Before production, finish the checklist (docs/start/production-checklist.md):";
  return { text: [title, ...items.map((item) => `- ${item}`)].join("\n"), commands: [] };
}

function apiServerStep(out: string, { members }: Inventory): Step {
  const user = layout.API_SERVER;
  const file = (name: string) => resolve(out, layout.CLIENTS_FOLDER, user, name);
  const lines = [
    "The Kubernetes API server needs these flags, and a copy of their files:",
    sh`  --etcd-servers=${endpointsOf(members)}`,
    sh`  --etcd-cafile=${file("ca.crt")}`,
    sh`  --etcd-certfile=${file(`${user}.crt`)}`,
    sh`  --etcd-keyfile=${file(`${user}.key`)}`,
    "Before you start it, create its user. Compaction requires the role root:",
  ];
  return {
    text: lines.join("\n"),
    commands: [
      sh`etcdctl user add ${user} --no-password`,
      sh`etcdctl user grant-role ${user} root`,
    ],
  };
}

function consoleStep(out: string, { id, members }: Inventory): Step {
  const [identity, ca] = [adminFile(out, "root.p12"), adminFile(out, "ca.crt")];
  const lines = [
    `The console is at ${clientUrl(members[0]!)}/console/. In your browser's certificate settings,`,
    `import ${identity} as your certificate (password: ${identity}.password),`,
    `and trust ${ca}. For Chrome or Chromium on Linux, with the NSS tools:`,
  ];
  return {
    text: lines.join("\n"),
    commands: [
      'db=~/.pki/nssdb; test -d "$db" || test ! -d ~/.local/share/pki/nssdb || db=~/.local/share/pki/nssdb',
      'test -d "$db" || { mkdir -p "$db" && certutil -d "sql:$db" -N --empty-password; }',
      sh`certutil -d "sql:$db" -A -t C,, -n ${`Kvorum ${id}`} -i ${ca}`,
      sh`pk12util -d "sql:$db" -i ${identity} -w ${`${identity}.password`}`,
    ],
  };
}
