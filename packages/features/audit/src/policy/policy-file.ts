/** Reads the policy file and the HMAC key, and reloads the policy when it changes. */

import { readFile } from "node:fs/promises";
import { decodeTextFile, ValueError } from "@kvorum/base";
import { goErrorText } from "@kvorum/telemetry";
import { MIN_HMAC_KEY_BYTES } from "../limits.ts";
import { parsePolicy } from "./parse-policy.ts";
import type { Policy } from "./policy.ts";

export class PolicyFile {
  readonly #path: string;
  readonly #hasHmacKey: boolean;
  /** The content from the last read, or the error message if that read failed. */
  #seen: string | null = null;

  constructor(path: string, hasHmacKey: boolean) {
    this.#path = path;
    this.#hasHmacKey = hasHmacKey;
  }

  /**
   * Returns the new policy, or null if the file is unchanged. Compares the file's contents, because
   * checking the modification time would miss quick edits and replaced symbolic links.
   * @throws ValueError if the file is invalid or unreadable. The error is thrown only once until
   *   the file's state changes.
   */
  async readIfChanged(): Promise<Policy | null> {
    const content = await readFile(this.#path).catch(goErrorText);
    const seen = typeof content === "string" ? `\0${content}` : content.toString("latin1");
    if (seen === this.#seen) return null;
    this.#seen = seen;
    try {
      if (typeof content === "string") throw new ValueError(content);
      const policy = parsePolicy(content);
      if (!policy.hasDigests || this.#hasHmacKey) return policy;
      throw new ValueError('the level "digest" requires --audit-hmac-key-file');
    } catch (error) {
      if (!(error instanceof ValueError)) throw error;
      throw new ValueError(`--audit-policy-file ${this.#path}: ${error.message}`);
    }
  }
}

/**
 * Reads the HMAC key, which is the file's text without surrounding whitespace.
 * @throws ValueError
 */
export async function readHmacKey(path: string): Promise<Buffer> {
  const advice = "generate it with 'openssl rand -hex 32'";
  let key: Buffer;
  try {
    key = Buffer.from(decodeTextFile(await readFile(path)).trim());
  } catch (error) {
    const reason = error instanceof ValueError ? `not a text file; ${advice}` : goErrorText(error);
    throw new ValueError(`--audit-hmac-key-file: ${reason}`);
  }
  if (key.length >= MIN_HMAC_KEY_BYTES) return key;
  throw new ValueError(
    `--audit-hmac-key-file: the key is shorter than ${MIN_HMAC_KEY_BYTES} bytes; ${advice}`,
  );
}
