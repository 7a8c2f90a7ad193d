/** Keeps the administrator's access: the revocation is sent with a key that stays valid. */

import { existsSync } from "node:fs";
import { shellWord } from "@kvorum/base";
import { CommandError, invalidInput } from "@kvorum/command-kit";
import { keyIdOf, readRecords, type Session } from "@kvorum/feature-kit/command";
import { type Client, ClientError } from "@kvorum/transport";
import type { KnownKey } from "../cluster/key-register.ts";
import { keyFileOf, parseChain, readBytes } from "../files/pem-files.ts";

/** Returns the other valid keys of the same user whose private key is in the directory, newest first. */
export function successorsOf(
  commonName: string,
  remaining: readonly KnownKey[],
  nowMs: number,
): KnownKey[] {
  return remaining
    .filter(({ certificates: [latest], isRevoked, path }) => {
      const isValid = !isRevoked && latest.notAfterMs > nowMs;
      return isValid && latest.commonName === commonName && existsSync(keyFileOf(path));
    })
    .sort((a, b) => b.certificates[0].notBeforeMs - a.certificates[0].notBeforeMs);
}

/**
 * Returns a client that has the root role and none of the keys. Its success is the proof that an
 * administrator remains.
 * @param remaining - the keys in the cluster's directory that are not being revoked
 */
export async function connectWithout(
  session: Session,
  keys: readonly KnownKey[],
  remaining: readonly KnownKey[],
): Promise<Client> {
  const tls = (await session.connection()).tls?.() ?? {};
  const own = tls.cert === undefined ? null : parseChain(tls.cert)[0];
  const ownKey = own && keys.find(({ keyId }) => keyId === keyIdOf(own));
  if (!ownKey) return (await session.etcd()).client;
  const failures: string[] = [];
  for (const { path } of successorsOf(own.commonName, remaining, session.terminal.wallMs())) {
    const successor = { ...tls, cert: readBytes(path), key: readBytes(keyFileOf(path)) };
    try {
      const { client } = await session.etcd({ tls: () => successor });
      await readRecords(client, "revocations");
      session.note(`Connected with ${path}, because the configured key is being revoked.`);
      return client;
    } catch (error) {
      if (!(error instanceof ClientError || error instanceof CommandError)) throw error;
      failures.push(`${path} does not work instead: ${error.message}`);
    }
  }
  throw invalidInput(
    [
      `nothing was revoked, because this command connects with the key of ${ownKey.path}, which may be the last administrator's.`,
      ...failures,
      `Connect as another administrator, or first run: kvorum cert issue ${shellWord(ownKey.name)} --new-key`,
    ].join("\n"),
  );
}
