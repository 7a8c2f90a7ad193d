/** Reads the policy file and the HMAC key, and reloads the policy when it changes. */

import { readFile } from "node:fs/promises";
import { decodeTextFile, ValueError } from "@kvorum/base";
import { ReloadedFile } from "@kvorum/feature-kit";
import { goErrorText } from "@kvorum/telemetry";
import { MIN_HMAC_KEY_BYTES } from "../limits.ts";
import { parsePolicy } from "./parse-policy.ts";
import type { Policy } from "./policy.ts";

export class PolicyFile extends ReloadedFile<Policy> {
  constructor(path: string, hasHmacKey: boolean) {
    super("--audit-policy-file", path, (bytes) => {
      const policy = parsePolicy(bytes);
      if (!policy.hasDigests || hasHmacKey) return policy;
      throw new ValueError('the level "digest" requires --audit-hmac-key-file');
    });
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
