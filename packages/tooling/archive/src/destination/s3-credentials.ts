/**
 * Loads S3 credentials from a file, a command, a cloud service or the environment. Error messages
 * never quote the input, because it contains secrets.
 */

import { exec } from "node:child_process";
import { readFile } from "node:fs/promises";
import { decodeTextFile, messageOf } from "@kvorum/base";
import { systemClock } from "@kvorum/base/system";
import { BackupError } from "../errors.ts";
import { CREDENTIALS_TIMEOUT_MS } from "../limits.ts";
import { type CloudContext, cloudSource, type FetchCredentials } from "./cloud-credentials.ts";
import { CredentialsCache } from "./credentials-cache.ts";
import type { Environment, S3Settings } from "./location.ts";

export interface Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
}

export interface CredentialsSource {
  get(): Promise<Credentials>;
  /** Discards cached credentials after the server has rejected them. */
  invalidate(): void;
}

/** Rejects with a BackupError if the settings are invalid. Runs no command and contacts no service. */
export async function openCredentials(
  { credentialsFile: path, credentialsCommand: command, credentialsSource: source }: S3Settings,
  context: CloudContext,
): Promise<CredentialsSource> {
  const { environment } = context;
  if ([path, command, source].filter((setting) => setting !== "").length > 1) {
    throw new BackupError("set only one of the S3 credentials file, command and source");
  }
  if (command !== "") return renewing("command", () => runCommand(command, environment));
  if (source !== "") return renewing(`source ${source}`, cloudSource(source, context));
  const get =
    path === ""
      ? async () => fromEnvironment(environment)
      : () => fromFile(path, environment["AWS_PROFILE"] || "default");
  await get();
  return { get, invalidate() {} };
}

function credentialsOf(id: unknown, secret: unknown, token: unknown): Credentials | null {
  const isSet = (value: unknown): value is string => typeof value === "string" && value !== "";
  if (!isSet(id) || !isSet(secret)) return null;
  // A secret that was created with `echo` ends with a newline.
  const keys = { accessKeyId: id.trim(), secretAccessKey: secret.trim() };
  return isSet(token) ? { ...keys, sessionToken: token.trim() } : keys;
}

function fromEnvironment(environment: Environment): Credentials {
  const credentials = credentialsOf(
    environment["AWS_ACCESS_KEY_ID"],
    environment["AWS_SECRET_ACCESS_KEY"],
    environment["AWS_SESSION_TOKEN"],
  );
  if (credentials !== null) return credentials;
  throw new BackupError(
    "no S3 credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or pass a credentials file, command or source",
  );
}

/**
 * Reads a file in the format of ~/.aws/credentials. Settings before the first section belong to the
 * default profile.
 */
async function fromFile(path: string, profile: string): Promise<Credentials> {
  let text: string;
  try {
    text = decodeTextFile(await readFile(path));
  } catch (error) {
    throw new BackupError(`S3 credentials file ${path}: ${messageOf(error)}`);
  }
  const values = new Map<string, string>();
  let section = "default";
  for (const line of text.split("\n").map((raw) => raw.replace(/\s[#;].*/s, "").trim())) {
    section = /^\[\s*(?:profile\s+)?(.*?)\s*\]$/.exec(line)?.[1] ?? section;
    const setting = /^(?:export\s+)?(\w+)\s*=\s*(["']?)(.*)\2$/.exec(line);
    if (setting !== null && section === profile) values.set(setting[1]!.toLowerCase(), setting[3]!);
  }
  const credentials = credentialsOf(
    values.get("aws_access_key_id"),
    values.get("aws_secret_access_key"),
    values.get("aws_session_token"),
  );
  if (credentials !== null) return credentials;
  throw new BackupError(
    `S3 credentials file ${path}: profile [${profile}] must set aws_access_key_id and aws_secret_access_key`,
  );
}

function renewing(origin: string, fetchFields: FetchCredentials): CredentialsSource {
  const load = async () => {
    const { AccessKeyId, SecretAccessKey, SessionToken, Expiration } = await fetchFields();
    const value = credentialsOf(AccessKeyId, SecretAccessKey, SessionToken);
    if (value === null) {
      throw new BackupError(
        `the S3 credentials ${origin} returned no AccessKeyId or SecretAccessKey`,
      );
    }
    return { value, expiresMs: Date.parse(String(Expiration)) || Number.POSITIVE_INFINITY };
  };
  return new CredentialsCache(load, systemClock);
}

function runCommand(command: string, env: Environment): Promise<Record<string, unknown>> {
  const options = { env, timeout: CREDENTIALS_TIMEOUT_MS, killSignal: "SIGKILL" } as const;
  return new Promise((resolve, reject) => {
    const fail = (problem: string) =>
      reject(new BackupError(`the S3 credentials command ${problem}`));
    exec(command, options, (error, output) => {
      if (error !== null) return fail(error.killed ? "timed out" : `exited with ${error.code}`);
      try {
        resolve({ ...JSON.parse(output) });
      } catch {
        fail("did not print JSON");
      }
    }).stdin?.end();
  });
}
