/** Reads the passwords that a file names, and compares them with the cluster's. */

import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { decodeTextFile, GrpcStatus, messageOf } from "@kvorum/base";
import { auth, type Client, ClientError } from "@kvorum/transport";
import type { AccessState, User } from "../model.ts";

/** bcrypt's limit. */
const MAX_PASSWORD_BYTES = 72;

type Environment = Readonly<Record<string, string | undefined>>;

/** @param folder - the base of relative paths. */
export function readPasswords(
  { users }: AccessState,
  folder: string,
  env: Environment,
): Map<string, string> {
  const passwords = new Map<string, string>();
  for (const [name, user] of users) {
    try {
      if (user.login === "password") passwords.set(name, readPassword(user, folder, env));
    } catch (cause) {
      throw new Error(`the password of ${name}: ${messageOf(cause)}`, { cause });
    }
  }
  return passwords;
}

function readPassword(
  { passwordFile, passwordEnv }: User,
  folder: string,
  env: Environment,
): string {
  const source = passwordFile ?? `the variable ${passwordEnv}`;
  const password =
    passwordFile === undefined
      ? env[passwordEnv!]
      : decodeTextFile(readFileSync(resolve(folder, passwordFile))).replace(/\n+$/, "");
  if (!password) throw new Error(`${source} is ${password === "" ? "empty" : "not set"}`);
  if (/[\r\n]/.test(password)) throw new Error(`${source} has a line break`);
  if (Buffer.byteLength(password) > MAX_PASSWORD_BYTES)
    throw new Error(`${source} has more than ${MAX_PASSWORD_BYTES} bytes`);
  return password;
}

/**
 * Logs in, which is the only way to compare a password. Returns null while authentication is disabled.
 * @param anonymous - a client without a token.
 */
export async function acceptsPassword(
  anonymous: Client,
  name: string,
  password: string,
): Promise<boolean | null> {
  try {
    await anonymous.unary(auth.authenticate, { name, password });
    return true;
  } catch (error) {
    if (!(error instanceof ClientError)) throw error;
    if (error.code === "AuthNotEnabled") return null;
    if (error.description.includes("authentication failed")) return false;
    throw error;
  }
}

export async function authIsEnabled(client: Client, anonymous: Client): Promise<boolean> {
  try {
    return (await client.unary(auth.status, {})).enabled;
  } catch (error) {
    if (!(error instanceof ClientError && error.status === GrpcStatus.Unimplemented)) throw error;
    // etcd 3.4 lacks that method.
    return (await acceptsPassword(anonymous, "", "")) !== null;
  }
}
