/** Encryption in the age format. The library is loaded only if an archive is encrypted. */

import { readFile } from "node:fs/promises";
import { Readable } from "node:stream";
import { decodeTextFile, messageOf } from "@kvorum/base";
import { BackupError, DecryptionError } from "../errors.ts";

export type Chunks = AsyncIterable<Uint8Array>;

const streamOf = (chunks: Chunks) =>
  Readable.toWeb(Readable.from(chunks, { objectMode: false }), {
    strategy: { highWaterMark: 1 },
  }) as ReadableStream<Uint8Array>;

async function encrypterFor(recipients: readonly string[]) {
  const { Encrypter } = await import("age-encryption");
  const encrypter = new Encrypter();
  for (const recipient of recipients) {
    // The message must not repeat the value, which would put a private key in the log.
    if (/AGE-SECRET-KEY/i.test(recipient)) {
      throw new BackupError("an age recipient is a private key; pass the public key (age1...)");
    }
    try {
      encrypter.addRecipient(recipient);
    } catch {
      throw new BackupError(`${JSON.stringify(recipient)} is not a valid age public key (age1...)`);
    }
  }
  return encrypter;
}

/** @throws BackupError */
export async function checkRecipients(recipients: readonly string[]): Promise<void> {
  if (recipients.length === 0) return;
  const encrypter = await encrypterFor(recipients);
  try {
    // Only encryption checks the combination, such as post-quantum and classic keys.
    await encrypter.encrypt("");
  } catch (error) {
    throw new BackupError(`cannot encrypt for these age recipients: ${messageOf(error)}`);
  }
}

/** Encrypts `chunks` for the recipients. If there are no recipients, yields the data unchanged. */
export async function* encrypt(chunks: Chunks, recipients: readonly string[]): Chunks {
  if (recipients.length === 0) yield* chunks;
  else yield* await (await encrypterFor(recipients)).encrypt(streamOf(chunks));
}

export function requireIdentities(object: string, identities: readonly string[]): void {
  if (identities.length > 0) return;
  throw new MissingIdentityError(
    `${object} is encrypted; pass the private key with --backup-age-identity-file`,
  );
}

/**
 * The caller must have verified the checksum, because any decryption failure is reported as a
 * problem with the identities.
 */
export async function* decrypt(
  object: string,
  chunks: Chunks,
  identities: readonly string[],
): Chunks {
  requireIdentities(object, identities);
  const { Decrypter } = await import("age-encryption");
  const decrypter = new Decrypter();
  for (const identity of identities) decrypter.addIdentity(identity);
  try {
    yield* await decrypter.decrypt(streamOf(chunks));
  } catch (error) {
    throw new DecryptionError(`cannot decrypt ${object}: ${messageOf(error)}`);
  }
}

/** Reads private keys from a file in the format of `age-keygen`. @throws BackupError */
export async function readIdentities(path: string): Promise<string[]> {
  const fail = (problem: string) => new BackupError(`age identity file ${path}: ${problem}`);
  let text: string;
  try {
    text = decodeTextFile(await readFile(path));
  } catch (error) {
    throw fail(messageOf(error));
  }
  const { Decrypter } = await import("age-encryption");
  const identities: string[] = [];
  for (const [position, line] of text.split("\n").entries()) {
    const identity = line.trim();
    if (identity === "" || identity.startsWith("#")) continue;
    try {
      new Decrypter().addIdentity(identity);
    } catch {
      throw fail(`line ${position + 1} is not an unencrypted private key (AGE-SECRET-KEY-1...)`);
    }
    identities.push(identity);
  }
  if (identities.length === 0) throw fail("it contains no private key");
  return identities;
}

/** An object is encrypted, and no private key was given. */
export class MissingIdentityError extends DecryptionError {}
