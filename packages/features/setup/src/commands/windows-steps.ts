/**
 * The steps that follow `kvorum init` on Windows, for a cluster on this host. Each command has the
 * same meaning in PowerShell and cmd.exe, so the connection settings are flags instead of variables.
 */

import { join } from "node:path";
import { badArguments } from "@kvorum/command-kit";
import { clientUrl, endpointsOf, type Inventory, type Member } from "../cluster/inventory.ts";
import * as layout from "../cluster/layout.ts";
import { type Joining, joinUser } from "../cluster/member-config.ts";
import type { InitSteps } from "./init-steps.ts";
import type { Step } from "./steps.ts";

/** The two shells expand these even between double quotes, and escape them differently. */
const UNQUOTABLE = /["$%`\u201c-\u201e]/;

const quote = (word: string): string => (/^\w[\w.:/\\-]*$/.test(word) ? word : `"${word}"`);
const adminFile = (out: string, name: string): string => join(out, layout.ADMIN_FOLDER, name);

export function connection(out: string, members: readonly Member[]): string {
  const file = (name: string): string => quote(adminFile(out, name));
  return `--endpoints ${quote(endpointsOf(members))} --cacert ${file("ca.crt")} --cert ${file("root.crt")} --key ${file("root.key")}`;
}

/** Returns a function that builds an etcdctl command, which connects as the administrator. */
function etcdctlFor(out: string, members: readonly Member[]): (args: string) => string {
  return (args) => `etcdctl ${args} ${connection(out, members)}`;
}

function startStep(out: string, { backupUrl }: Inventory, members: readonly Member[]): Step {
  const credentials = backupUrl.startsWith("s3:")
    ? ", with AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_REGION set for backups"
    : "";
  return {
    text: `Start each member in a separate terminal${credentials}:`,
    commands: members.map(
      ({ name }) => `kvorum etcd --config-file ${quote(join(out, name, layout.CONFIG_FILE))}`,
    ),
  };
}

function newCluster(out: string, inventory: Inventory): Step[] {
  const { members, isForKubernetes } = inventory;
  const etcdctl = etcdctlFor(out, members);
  const identity = adminFile(out, "root.p12");
  return [
    startStep(out, inventory, members),
    {
      text: "Repeat this until the members are healthy:",
      commands: [etcdctl("endpoint health")],
    },
    {
      text: "Retire the root password that the members know. Its file must stay, but then grants no access:",
      commands: [
        `type ${quote(adminFile(out, layout.ROOT_PASSWORD_FILE))} | ${etcdctl("user passwd root --interactive=false")}`,
      ],
    },
    isForKubernetes
      ? {
          text: `Create the user of the Kubernetes API server. Its files are in ${join(out, layout.CLIENTS_FOLDER, layout.API_SERVER)}:`,
          commands: [
            etcdctl(`user add ${layout.API_SERVER} --no-password`),
            etcdctl(`user grant-role ${layout.API_SERVER} root`),
          ],
        }
      : {
          text: "Issue a certificate for each application:",
          commands: [`kvorum cert issue app --dir ${quote(out)}`],
        },
    {
      text: [
        `The console is at ${clientUrl(members[0]!)}/console/. In your browser's certificate settings,`,
        `import ${identity} as your certificate (password: ${identity}.password),`,
        `and trust ${adminFile(out, "ca.crt")}.`,
      ].join("\n"),
      commands: [],
    },
  ];
}

function joining(
  out: string,
  inventory: Inventory,
  added: readonly Member[],
  { via, replaces }: Joining,
): Step[] {
  const etcdctl = etcdctlFor(out, via);
  const stopped = `Make sure that the old ${replaces} is stopped. The new member removes it after waiting 60 s.`;
  return [
    {
      text: "Create a temporary user, with which a new member adds itself to the cluster:",
      commands: added.flatMap((member) => [
        `type ${quote(join(out, member.name, layout.JOIN_PASSWORD_FILE))} | ${etcdctl(`user add ${joinUser(member)} --interactive=false`)}`,
        etcdctl(`user grant-role ${joinUser(member)} root`),
      ]),
    },
    ...(replaces === "" ? [] : [{ text: stopped, commands: [] }]),
    startStep(out, inventory, added),
    {
      text: "Repeat this until the new members are healthy, which shows that they are voters:",
      commands: [etcdctlFor(out, added)("endpoint health")],
    },
    {
      text: "Retire the temporary user:",
      commands: added.map((member) => etcdctl(`user delete ${joinUser(member)}`)),
    },
  ];
}

export const windowsSteps: InitSteps = {
  check(out, { isLocal }) {
    if (!isLocal) {
      throw badArguments(
        "on Windows, kvorum init supports only --local; set up other hosts from Linux, macOS or WSL",
      );
    }
    if (UNQUOTABLE.test(out)) {
      throw badArguments("on Windows, --out must not contain quotation marks, $, % or `");
    }
  },
  newCluster,
  joining,
  start: (out, inventory, members) => [startStep(out, inventory, members)],
  removal: (out, { remaining, names, joinUsers }) => [
    ...(joinUsers.length === 0
      ? []
      : [
          {
            text: "If a join was never completed, delete its temporary user. Otherwise, this finds no user:",
            commands: joinUsers.map((user) => etcdctlFor(out, remaining)(`user delete ${user}`)),
          },
        ]),
    {
      text: "Remove each member from the running cluster. An initial member belongs to it even if it never started:",
      commands: names.map(
        (name) => `kvorum member remove ${quote(name)} --apply ${connection(out, remaining)}`,
      ),
    },
  ],
  renewal: (out) => `kvorum cert renew --dir ${quote(out)}`,
};
