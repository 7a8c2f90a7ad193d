/** Compares an access file with a cluster, for `kvorum access import` and `kvorum sync`. */

import { X509Certificate } from "node:crypto";
import { dirname } from "node:path";
import { DEFAULT_LISTING_PREFIX } from "@kvorum/catalog";
import { CommandError, ExitCode } from "@kvorum/command-kit";
import type { Session } from "@kvorum/feature-kit/command";
import { inFile, readTextFile } from "@kvorum/feature-kit/text-files";
import { checkComplete } from "@kvorum/key-formats/export-file";
import type { Etcd } from "@kvorum/library";
import type { Client } from "@kvorum/transport";
import { type AccessState, ROOT } from "../model.ts";
import { parseAccessFile } from "../parse-file.ts";
import { checkWithoutCluster, planAccess, type Step } from "../plan.ts";
import { acceptsPassword, authIsEnabled, readPasswords } from "./passwords.ts";
import { readAccess, readListingPrefix } from "./read-cluster.ts";
import { runStep } from "./steps.ts";

export type { Step } from "../plan.ts";
export { stepJson, stepText } from "./steps.ts";

export interface AccessFile {
  readonly path: string;
  readonly text: string;
}

export function readAccessFile(path: string): AccessFile {
  const text = readTextFile(path);
  inFile(path, () => {
    // A failed export leaves such a file, which would match any cluster.
    if (text.trim() === "") throw new Error("the file is empty");
    checkComplete(text);
  });
  return { path, text };
}

/** Finds the errors that no cluster would accept. It reads no passwords. */
export function checkAccessFile({ path, text }: AccessFile, prunes: boolean): void {
  inFile(path, () => checkWithoutCluster(parseAccessFile(text, DEFAULT_LISTING_PREFIX), prunes));
}

/**
 * Obeys `--prune` and `--check`.
 * @param keepsJoinUsers - whether a prune skips the users with which new members join.
 */
export async function planAccessFile(
  session: Session,
  etcd: Etcd,
  { path, text }: AccessFile,
  keepsJoinUsers = false,
) {
  const [prunes, checks] = [session.flags.bool("prune"), session.flags.bool("check")];
  const { client } = etcd;
  const listingPrefix = await readListingPrefix(etcd);
  const wanted = inFile(path, () => parseAccessFile(text, listingPrefix));
  const passwords = inFile(path, () => readPasswords(wanted, dirname(path), session.terminal.env));
  const current = await readAccess(client);
  const anonymous = (await session.lazyEtcd({ credentials: null })).client;
  const isAuthEnabled = await authIsEnabled(client, anonymous);
  const newPasswords = new Set<string>();
  for (const [name, password] of passwords) {
    if (!current.users.has(name)) continue;
    if (!isAuthEnabled)
      session.note(`The password of ${name} cannot be compared while authentication is disabled.`);
    const accepts = isAuthEnabled ? await acceptsPassword(anonymous, name, password) : checks;
    if (!accepts) newPasswords.add(name);
  }
  noteUnknownLogins(session, current, wanted);
  const caller = isAuthEnabled ? await callerOf(session) : null;
  const kept = prunes && keepsJoinUsers ? unlistedJoinUsers(current, wanted) : [];
  for (const name of kept)
    session.note(`The user ${name} is kept for a joining member. Delete it after the join.`);
  const steps = inFile(path, () =>
    planAccess(current, wanted, { prunes, caller, newPasswords }),
  ).filter((step) => !(step.action === "delete user" && kept.includes(step.user)));
  return {
    steps,
    /** Whether the last step changes the caller's password, after which its calls fail. */
    endsLogin: caller !== null && newPasswords.has(caller),
    carryOut: async (step: Step): Promise<void> => {
      await runStep(client, step, passwords);
      if (step.action === "set password" && isAuthEnabled)
        await confirmPassword(anonymous, step, passwords);
    },
  };
}

/** `kvorum init` names such a user `join-MEMBER`, and gives it no role but root. */
function unlistedJoinUsers(current: AccessState, wanted: AccessState): string[] {
  return [...current.users]
    .filter(([name, { roles }]) => name.startsWith("join-") && roles.every((one) => one === ROOT))
    .map(([name]) => name)
    .filter((name) => !wanted.users.has(name));
}

/** etcd ignores a new password for a user that has none. */
async function confirmPassword(
  anonymous: Client,
  { user }: Step & { user: string },
  passwords: ReadonlyMap<string, string>,
): Promise<void> {
  if ((await acceptsPassword(anonymous, user, passwords.get(user)!)) !== false) return;
  throw new CommandError(
    ExitCode.Error,
    `the user ${user} cannot have a password; delete it first`,
  );
}

function noteUnknownLogins(session: Session, current: AccessState, wanted: AccessState): void {
  const isUnknown = wanted.users.entries().some(([name, { login }]) => {
    return login === "certificate" && current.users.has(name) && !current.users.get(name)!.login;
  });
  if (isUnknown)
    session.note(
      "This member does not report which users have a password, so a user with 'certificate' may still have one.",
    );
}

/** Returns an empty name if the credentials do not reveal the user. */
async function callerOf(session: Session): Promise<string> {
  const { credentials, tls } = await session.connection();
  if (credentials !== null) return credentials.kind === "password" ? credentials.name : "";
  const cert = tls?.().cert;
  return cert ? String(new X509Certificate(cert).toLegacyObject().subject?.CN ?? "") : "";
}
