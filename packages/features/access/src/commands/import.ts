/** `kvorum access import` */

import { X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { dirname } from "node:path";
import { decodeTextFile, messageOf } from "@kvorum/base";
import { badArguments, CommandError, count, ExitCode } from "@kvorum/command-kit";
import {
  commandLine,
  connectionWords,
  defineRun,
  type Session,
  suggest,
} from "@kvorum/feature-kit/command";
import { DIFFERS_EXIT_CODE } from "@kvorum/feature-kit/command-flags";
import { checkComplete } from "@kvorum/key-formats/export-file";
import type { Client } from "@kvorum/transport";
import type { AccessState } from "../model.ts";
import { parseAccessFile } from "../parse-file.ts";
import { planAccess, type Step } from "../plan.ts";
import { acceptsPassword, authIsEnabled, readPasswords } from "./passwords.ts";
import { readAccess, readListingPrefix } from "./read-cluster.ts";
import { runStep, stepJson, stepText } from "./steps.ts";

export const run = defineRun(importAccess, { promptsOnStderr: true });

async function importAccess(session: Session): Promise<number> {
  const { flags } = session;
  const path = session.args[0]!;
  const [prunes, checks, applies] = [flags.bool("prune"), flags.bool("check"), flags.bool("apply")];
  if (checks && applies) throw badArguments("--check cannot be combined with --apply");
  const words = [...(prunes ? ["--prune"] : []), "--apply", ...connectionWords(session)];
  const applyCommand = commandLine("access import", path, words);
  const text = inFile(path, () => decodeTextFile(readFileSync(path)));
  inFile(path, () => {
    // A failed export leaves such a file, which would match any cluster.
    if (text.trim() === "") throw new Error("the file is empty");
    checkComplete(text);
  });
  const etcd = await session.etcd();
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
  const options = { prunes, caller: isAuthEnabled ? await callerOf(session) : null, newPasswords };
  const steps = inFile(path, () => planAccess(current, wanted, options));
  const json = { steps: steps.map(stepJson) };
  const plan = [...steps.map(stepText), `Plan: ${count(steps.length, "change")}.`];
  if (checks) {
    const matches = steps.length === 0;
    session.print({ ...json, matches }, [
      ...plan,
      `The cluster ${matches ? "matches" : "differs from"} the file.`,
    ]);
    return matches ? ExitCode.Success : DIFFERS_EXIT_CODE;
  }
  if (!applies || steps.length === 0) {
    const offer =
      steps.length === 0
        ? []
        : ["Nothing was changed. To apply this plan, run:", `  ${applyCommand}`];
    session.print({ ...json, applied: 0, applyCommand }, [...plan, ...offer]);
    return ExitCode.Success;
  }

  if (session.format !== "json") session.print(null, plan);
  let applied = 0;
  try {
    for (const step of steps) {
      await runStep(client, step, passwords);
      if (step.action === "set password" && isAuthEnabled)
        await confirmPassword(anonymous, step, passwords);
      applied++;
    }
  } catch (error) {
    suggest(session, "The import is incomplete. To finish it, run:", applyCommand);
    throw error;
  } finally {
    session.print({ ...json, applied }, [`Applied ${count(applied, "change")}.`]);
  }
  return ExitCode.Success;
}

function inFile<Result>(path: string, read: () => Result): Result {
  try {
    return read();
  } catch (error) {
    throw new CommandError(ExitCode.Error, `${path}: ${messageOf(error)}`, error);
  }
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
