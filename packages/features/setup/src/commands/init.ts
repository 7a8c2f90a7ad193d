/** `kvorum init`: writes a new cluster, or changes the members of the cluster in `--out`. */

import { join, resolve } from "node:path";
import { messageOf } from "@kvorum/base";
import { badArguments, type Run } from "@kvorum/command-kit";
import type { Session } from "@kvorum/feature-kit/command";
import type { Extension } from "@kvorum/server/extension";
import { ClusterDirectory, inventoryText } from "../cluster/cluster-directory.ts";
import { clientFolder, identityFiles, memberFolder, pkcs12Files } from "../cluster/folders.ts";
import {
  clientUrl,
  type Inventory,
  type Member,
  parseMembers,
  peerUrl,
} from "../cluster/inventory.ts";
import { recordFolders } from "../cluster/key-register.ts";
import * as layout from "../cluster/layout.ts";
import type { Joining } from "../cluster/member-config.ts";
import { FileBatch, type Folder, requireUnused } from "../files/file-batch.ts";
import { generatePassword } from "../files/pem-files.ts";
import { withInstaller } from "../host/scripts.ts";
import { Ca } from "../x509/ca.ts";
import { CA_DAYS, expiryDate, lifetimeDays, type Validity, validFor } from "../x509/validity.ts";
import { checkCaValidity } from "./ca-source.ts";
import { listenAddresses, newInventory, withOptions } from "./init-options.ts";
import { removeMembers, retireFolder, saveMembers } from "./init-remove.ts";
import { ClusterSettings } from "./init-settings.ts";
import { daysFlag, defineOfflineRun, pathFlag, textFlag } from "./offline-run.ts";
import { initSteps, noteMissingPermissions } from "./platform.ts";
import { type Step, stepLines } from "./steps.ts";

interface Job {
  readonly session: Session;
  readonly out: string;
  readonly validity: Validity;
  readonly batch: FileBatch;
  readonly extensions: readonly Extension[];
}

interface Result {
  readonly inventory: Inventory;
  readonly added: readonly Member[];
  readonly steps: readonly Step[];
}

const COMPARISON_STEP: Step = {
  text: "Settings that were edited only on the hosts are not carried over. Store them with kvorum init --set.\nAfter the join, kvorum doctor reports the members that differ.",
  commands: [],
};

export function defineInit(extensions: readonly Extension[]): Run {
  return defineOfflineRun((session) => init(session, extensions));
}

async function init(session: Session, extensions: readonly Extension[]): Promise<void> {
  const out = pathFlag(session.flags, "out");
  const hasSettings = ["set", "unset", "backup-url"].some((name) => session.flags.isChanged(name));
  if (session.flags.isChanged("remove")) {
    if (hasSettings) throw badArguments("--remove cannot be combined with a change of settings");
    return removeMembers(session, out);
  }
  if (session.args.length === 0) {
    if (hasSettings && ClusterDirectory.exists(out))
      return changeSettings(session, out, extensions);
    throw badArguments("missing argument\nUsage: kvorum init <name>=<address>... [flags]");
  }
  const validity = validFor(daysFlag(session.flags), session.terminal.wallMs());
  using batch = new FileBatch();
  const job = { session, out, validity, batch, extensions };
  const result = await (ClusterDirectory.exists(out) ? addMembers(job) : createCluster(job));
  session.signal.throwIfAborted();
  batch.commit();
  try {
    recordFolders(new ClusterDirectory(out));
  } catch (error) {
    // The folders are written, so the operator needs the steps. A later command records the keys.
    session.note(
      `Warning: the new keys are not recorded in ${join(out, layout.ISSUED_KEYS_FOLDER)}: ${messageOf(error)}`,
    );
  }
  report(job, result);
}

function changeSettings(session: Session, out: string, extensions: readonly Extension[]): void {
  const misplaced = ["replace", "san", "listen", "port", "days"].find((name) =>
    session.flags.isChanged(name),
  );
  if (misplaced !== undefined) throw badArguments(`--${misplaced} needs a new member`);
  const before = withOptions(session.flags, new ClusterDirectory(out).inventory);
  const settings = new ClusterSettings(session, out, before, extensions);
  const path = join(out, layout.INVENTORY_FILE);
  using batch = new FileBatch();
  const steps = settings.update(batch, before.members);
  batch.replaceFile(path, inventoryText(settings.inventory));
  batch.commit();
  session.print({ directory: out, steps }, [
    `Stored the settings in ${path}.`,
    ...stepLines(steps),
  ]);
}

async function createCluster(job: Job): Promise<Result> {
  const { session, out, validity, batch } = job;
  if (session.flags.isChanged("replace")) {
    throw badArguments(`--replace needs the cluster's directory as --out, but ${out} has none`);
  }
  const settings = new ClusterSettings(session, out, newInventory(session.flags), job.extensions);
  const options = settings.inventory;
  initSteps.check(out, options);
  const inventory = { ...options, members: parseMembers(session.args, options) };
  const listen = listenAddresses(session.flags, inventory.isLocal, inventory.members);
  requireUnused(out, "choose another --out");
  const caValidity = validFor(Math.max(CA_DAYS, lifetimeDays(validity)), session.terminal.wallMs());
  const cas = {
    client: await Ca.create(`Kvorum client CA ${inventory.id}`, caValidity),
    peer: await Ca.create(`Kvorum peer CA ${inventory.id}`, caValidity),
  };
  const password = { [layout.INITIAL_PASSWORD_FILE]: `${generatePassword()}\n` };
  const members: { [name: string]: Folder } = {};
  for (const member of inventory.members) {
    const plan = {
      directory: resolve(out),
      inventory,
      member,
      listen: listen.get(member.name) ?? null,
      joining: null,
    };
    members[member.name] = withInstaller(plan, {
      ...settings.complete(await memberFolder(plan, cas, validity)),
      ...password,
    });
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
  return { inventory, added: inventory.members, steps: initSteps.newCluster(out, inventory) };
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

async function addMembers({ session, out, validity, batch, extensions }: Job): Promise<Result> {
  const cluster = new ClusterDirectory(out);
  initSteps.check(out, cluster.inventory);
  const names = cluster.inventory.members.map(({ name }) => name).join(", ");
  session.note(
    `${out} already has a cluster (${names}), so the new members join it. For a new cluster, set another --out.`,
  );
  const joining = planJoin(session, cluster);
  const { via, replaces } = joining;
  const settings = new ClusterSettings(session, out, cluster.inventory, extensions);
  const options = { ...withOptions(session.flags, settings.inventory), members: via };
  const added = parseMembers(session.args, options);
  const inventory = { ...options, members: [...via, ...added] };
  const listen = listenAddresses(session.flags, inventory.isLocal, added);
  const [client, peer] = [cluster.ca("client"), cluster.ca("peer")];
  for (const ca of [client, peer]) checkCaValidity(session, ca, validity);
  if (replaces !== "") retireFolder(batch, out, replaces);
  for (const member of added) {
    const path = join(out, member.name);
    if (member.name !== replaces) requireUnused(path, "move it aside, or choose another name");
    const plan = {
      directory: resolve(out),
      inventory,
      member,
      listen: listen.get(member.name) ?? null,
      joining,
    };
    batch.createFolder(
      path,
      withInstaller(plan, {
        ...settings.complete(
          await memberFolder(plan, { client: client.ca, peer: peer.ca }, validity),
        ),
        [layout.JOIN_PASSWORD_FILE]: `${generatePassword()}\n`,
      }),
    );
  }
  saveMembers(batch, out, inventory);
  const steps = [
    ...(inventory.isLocal ? [] : [COMPARISON_STEP]),
    ...initSteps.joining(out, inventory, added, joining),
    // A restart while a member is dead or joining could cost the quorum.
    ...settings.update(batch, via),
  ];
  return { inventory, added, steps };
}

function planJoin({ args, flags }: Session, cluster: ClusterDirectory): Joining {
  const replaces = textFlag(flags, "replace");
  const replaced = replaces === "" ? null : cluster.member(replaces, "replace");
  const via = cluster.inventory.members.filter((member) => member !== replaced);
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
    `The certificates expire on ${expires}. Before then, run: ${initSteps.renewal(out)}`,
    ...stepLines(steps),
  ]);
  noteMissingPermissions(session, out);
  const count = inventory.members.length;
  if (count % 2 === 0) {
    session.note(
      `Warning: ${count} members tolerate no more failures than ${count - 1}. Use an odd number.`,
    );
  }
}
