/** Finds the values of an import that must not be written. */

import { bytesToText } from "@kvorum/base";
import {
  clientPerEndpoint,
  hasValue,
  type Pair,
  type Plan,
  type Session,
  schemaViolations,
  skipOf,
  transactionsOf,
} from "@kvorum/feature-kit/command";
import { splitHeader } from "@kvorum/key-formats/consul";
import type { Client } from "@kvorum/transport";
import type { Value } from "./compare.ts";

/** Leaves space for the base64 encoding in a request. */
const CHECK_REQUEST_BYTES = 512 << 10;

export class ValueGuard {
  readonly #isFromJsonFile: (key: string) => boolean;
  readonly #brokenKeys: string[] = [];

  /** @param isFromJsonFile - whether a key's value is the whole content of a `.json` file. */
  constructor(isFromJsonFile: (key: string) => boolean) {
    this.#isFromJsonFile = isFromJsonFile;
  }

  async *observe(pairs: AsyncIterable<Pair<Value>>): AsyncGenerator<Pair<Value>> {
    for await (const pair of pairs) {
      const { wanted, current } = pair;
      const key = bytesToText(pair.key);
      const replaces = wanted !== null && current !== undefined && !hasValue(current, wanted);
      if (replaces && this.#isFromJsonFile(key) && skipOf(pair) === undefined) {
        if (!isJson(key, wanted) && isJson(key, current.value)) this.#brokenKeys.push(key);
      }
      yield pair;
    }
  }

  /** Returns one message for each problem. Call it after the observed pairs have been read. */
  async problems(session: Session, client: Client, plan: Plan<Value>): Promise<string[]> {
    return [
      ...this.#brokenKeys.map((key) => `"${key}" holds valid JSON, but its file is not valid JSON`),
      ...(await violationsOnMember(session, client, plan)),
    ];
  }
}

export const putsOf = ({ groups }: Plan<Value>) =>
  groups
    .flat()
    .flatMap(({ key, source, bytes }) => (source === null ? [] : [{ key, value: source, bytes }]));

/** Has a member validate the plan's values against the stored schemas. It needs no root role. */
export function violationsOnMember(session: Session, client: Client, plan: Plan<Value>) {
  const batches = transactionsOf(putsOf(plan), CHECK_REQUEST_BYTES, ({ bytes }) => bytes);
  return schemaViolations(client, batches, () => clientPerEndpoint(session));
}

export function isJson(key: string, stored: Uint8Array): boolean {
  try {
    JSON.parse(splitHeader(key, bytesToText(stored)).value.replace(/^\uFEFF/, ""));
    return true;
  } catch {
    return false;
  }
}
