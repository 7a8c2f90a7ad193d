/** `kvorum init`: writes a new cluster, or members that join the cluster in `--out`. */

import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { quoteText } from "@kvorum/base";
import { badArguments, type Run } from "@kvorum/command-kit";
import type { Session } from "@kvorum/feature-kit/command";
import { ClusterDirectory, inventoryText } from "../cluster/cluster-directory.ts";
import {
  clientFolder,
  identityFiles,
  memberFolder,
  pkcs12Files,
  withEndpoints,
} from "../cluster/folders.ts";
import {
  clientUrl,
  type Inventory,
  type Member,
  parseMembers,
  peerUrl,
} from "../cluster/inventory.ts";
import * as layout from "../cluster/layout.ts";
import type { Joining } from "../cluster/member-config.ts";
import { FileBatch, type Folder, firstUnused, requireUnused } from "../files/file-batch.ts";
import { generatePassword, readText } from "../files/pem-files.ts";
import { Ca } from "../x509/ca.ts";
import { CA_DAYS, expiryDate, lifetimeDays, type Validity, validFor } from "../x509/validity.ts";
import { checkCaValidity } from "./ca-source.ts";
import { newInventory, withOptions } from "./init-options.ts";
import { joinSteps, newClusterSteps } from "./init-steps.ts";
import { daysFlag, defineOfflineRun, pathFlag, textFlag } from "./offline-run.ts";
import { type Step, sh, stepLines } from "./steps.ts";

interface Job {
  readonly session: Session;
  readonly out: string;
  readonly validity: Validity;
  readonly batch: FileBatch;
}

interface Result {
  readonly inventory: Inventory;
  readonly added: readonly Member[];
  readonly steps: readonly Step[];
}

export const run: Run = defineOfflineRun([1, Infinity], async (session) => {
  const out = pathFlag(session.flags, "out");
  const validity = validFor(daysFlag(session.flags), session.terminal.wallMs());
  using batch = new FileBatch();
  const job = { session, out, validity, batch };
  const result = await (ClusterDirectory.exists(out) ? addMembers(job) : createCluster(job));
  session.signal.throwIfAborted();
  batch.commit();
  report(job, result);
});

async function createCluster(job: Job): Promise<Result> {
  const { session, out, validity, batch } = job;
  if (session.flags.isChanged("replace")) {
    throw badArguments(`--replace needs the cluster's directory as --out, but ${out} has none`);
  }
  const options = newInventory(session.flags);
  const inventory = { ...options, members: parseMembers(session.args, options) };
  requireUnused(out, "choose another --out");
  const caValidity = validFor(Math.max(CA_DAYS, lifetimeDays(validity)), session.terminal.wallMs());
  const cas = {
    client: await Ca.create(`Kvorum client CA ${inventory.id}`, caValidity),
    peer: await Ca.create(`Kvorum peer CA ${inventory.id}`, caValidity),
  };
  const password = { [layout.INITIAL_PASSWORD_FILE]: `${generatePassword()}\n` };
  const members: { [name: string]: Folder } = {};
  for (const member of inventory.members) {
    const plan = { directory: resolve(out), inventory, member, joining: null };
    members[member.name] = { ...(await memberFolder(plan, cas, validity)), ...password };
  }
  batch.createFolder(out, {
    ".gitignore": "# This directory contains private keys.\n*\n",
    [layout.INVENTORY_FILE]: inventoryText(inventory),
    [layout.CA_FOLDER]: {
      ...identityFiles("ca", cas.client, cas.client),
      ...identityFiles("peer-ca", cas.peer, cas.peer),
    },
    ...members,
    ...(await firstClients(job, inventory, cas.client)),
  });
  return { inventory, added: inventory.members, steps: newClusterSteps(out, inventory) };
}

/** Returns the folders of the administrator and the Kubernetes API server. */
async function firstClients({ out, validity }: Job, inventory: Inventory, ca: Ca): Promise<Folder> {
  const issue = async (name: string, path: string) => {
    const identity = await ca.issue({ label: name, commonName: name, hosts: [] }, validity);
    const files = clientFolder({ name, path, members: inventory.members }, identity, ca);
    return { identity, files };
  };
  const root = await issue("root", join(out, layout.ADMIN_FOLDER));
  const admin = {
    [layout.ADMIN_FOLDER]: {
      ...root.files,
      ...pkcs12Files("root", root.identity),
      [layout.ROOT_PASSWORD_FILE]: `${generatePassword()}\n`,
    },
  };
  if (!inventory.isForKubernetes) return admin;
  const { API_SERVER, CLIENTS_FOLDER } = layout;
  const { files } = await issue(API_SERVER, join(out, CLIENTS_FOLDER, API_SERVER));
  return { ...admin, [CLIENTS_FOLDER]: { [API_SERVER]: files } };
}

async function addMembers({ session, out, validity, batch }: Job): Promise<Result> {
  const cluster = new ClusterDirectory(out);
  const joining = planJoin(session, cluster.inventory);
  const { via, replaces } = joining;
  const options = { ...withOptions(session.flags, cluster.inventory), members: via };
  const added = parseMembers(session.args, options);
  const inventory = { ...options, members: [...via, ...added] };
  const [client, peer] = [cluster.ca("client"), cluster.ca("peer")];
  for (const ca of [client, peer]) checkCaValidity(session, ca, validity);
  if (replaces !== "" && existsSync(join(out, replaces))) {
    const pathOf = (number: number) => join(out, layout.REPLACED_FOLDER, `${replaces}-${number}`);
    batch.moveFolder(join(out, replaces), firstUnused(pathOf));
  }
  for (const member of added) {
    const path = join(out, member.name);
    if (member.name !== replaces) requireUnused(path, "move it aside, or choose another name");
    const plan = { directory: resolve(out), inventory, member, joining };
    batch.createFolder(path, {
      ...(await memberFolder(plan, { client: client.ca, peer: peer.ca }, validity)),
      [layout.JOIN_PASSWORD_FILE]: `${generatePassword()}\n`,
    });
  }
  batch.replaceFile(join(out, layout.INVENTORY_FILE), inventoryText(inventory));
  const env = join(out, layout.ADMIN_FOLDER, "env");
  if (existsSync(env)) batch.replaceFile(env, withEndpoints(readText(env), inventory.members));
  return { inventory, added, steps: joinSteps(out, inventory, added, joining) };
}

function planJoin({ args, flags }: Session, { members }: Inventory): Joining {
  const replaces = textFlag(flags, "replace");
  const via = members.filter(({ name }) => name !== replaces);
  if (replaces !== "" && via.length === members.length) {
    const names = members.map(({ name }) => name).join(", ");
    throw badArguments(`--replace: no member is named ${quoteText(replaces)}; there are ${names}`);
  }
  if (replaces !== "" && args.length > 1) throw badArguments("--replace takes one new member");
  if (via.length === 0) {
    throw badArguments("no other member is left to join; restore a backup, or run kvorum repair");
  }
  return { via, replaces };
}

function report({ session, out, validity }: Job, { inventory, added, steps }: Result): void {
  const members = added.map((member) => ({
    name: member.name,
    folder: join(out, member.name),
    clientUrl: clientUrl(member),
    peerUrl: peerUrl(member),
  }));
  const expires = expiryDate(validity);
  session.print({ directory: out, members, expires, steps }, [
    { header: ["member", "folder", "client URL", "peer URL"], rows: members.map(Object.values) },
    "",
    `Keep ${join(out, layout.CA_FOLDER)} private and back it up: its keys grant full access to the cluster.`,
    `The certificates expire on ${expires}. Before then, run: ${sh`kvorum cert renew --dir ${out}`}`,
    ...stepLines(steps),
  ]);
  const count = inventory.members.length;
  if (count % 2 === 0) {
    session.note(
      `Warning: ${count} members tolerate no more failures than ${count - 1}. Use an odd number.`,
    );
  }
}
