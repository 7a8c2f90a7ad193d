/** `kvorum cert issue MEMBER --new-key`: replaces the server and peer keys in a member's folder. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import type { Session } from "@kvorum/feature-kit/command";
import { namesOf } from "../check/report.ts";
import type { ClusterDirectory } from "../cluster/cluster-directory.ts";
import { identityFiles } from "../cluster/folders.ts";
import type { Member } from "../cluster/inventory.ts";
import { recordFolders } from "../cluster/key-register.ts";
import { KEY_SCRIPT, REPLACED_FOLDER } from "../cluster/layout.ts";
import { FileBatch, firstUnused } from "../files/file-batch.ts";
import { readBytes, readCertificates } from "../files/pem-files.ts";
import { keyScript } from "../host/scripts.ts";
import { expiryDate, validFor } from "../x509/validity.ts";
import { checkCaValidity } from "./ca-source.ts";
import { daysFlag } from "./offline-run.ts";
import { notePosixShell } from "./platform.ts";
import { runUploaded, type Step, sh, stepLines, upload } from "./steps.ts";

const SIDES = { server: "client", peer: "peer" } as const;

export async function replaceMemberKeys(
  session: Session,
  cluster: ClusterDirectory,
  member: Member,
): Promise<void> {
  const { name } = member;
  const folder = join(cluster.path, name);
  const validity = validFor(daysFlag(session.flags), session.terminal.wallMs());
  const next: { [file: string]: string } = {};
  for (const [stem, side] of Object.entries(SIDES)) {
    const issuer = cluster.ca(side);
    checkCaValidity(session, issuer, validity);
    const [previous] = readCertificates(join(folder, `${stem}.crt`));
    const request = { label: name, commonName: previous.commonName || null };
    const identity = await issuer.ca.issue({ ...request, hosts: namesOf(previous) }, validity);
    Object.assign(next, identityFiles(stem, identity, issuer.ca));
  }
  const files = Object.keys(next);
  const old = firstUnused((number) => join(cluster.path, REPLACED_FOLDER, `${name}-${number}`));
  const present = files.filter((file) => existsSync(join(folder, file)));

  recordFolders(cluster);
  using batch = new FileBatch();
  batch.createFolder(
    old,
    Object.fromEntries(present.map((file) => [file, readBytes(join(folder, file))])),
  );
  for (const [file, contents] of Object.entries(next)) {
    if (present.includes(file)) batch.replaceFile(join(folder, file), contents);
    else batch.putFile(join(folder, file), contents);
  }
  const { isLocal } = cluster.inventory;
  if (!isLocal) batch.putFile(join(folder, KEY_SCRIPT), keyScript(member, files));
  session.signal.throwIfAborted();
  batch.commit();
  recordFolders(cluster);

  const installation: Step = {
    text: "Install them on the member's host. The member needs no restart:",
    commands: [
      upload(cluster.path, member, [KEY_SCRIPT, ...files]),
      runUploaded([member], KEY_SCRIPT),
    ],
  };
  const steps = [
    ...(isLocal ? [] : [installation]),
    {
      text: "As the administrator, revoke the old keys:",
      commands: [sh`kvorum cert revoke ${old}`],
    },
  ];
  const expires = expiryDate(validity);
  session.print({ folder, files, previous: old, expires, steps }, [
    `Wrote ${files.join(", ")} to ${folder}, and moved the old ones to ${old}. The certificates expire on ${expires}.`,
    ...stepLines(steps),
  ]);
  notePosixShell(session, steps);
}
