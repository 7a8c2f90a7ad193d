/**
 * Whether callers may watch what is watched for them already: the cluster, which checks a watch when
 * it is created, never sees theirs, so it is asked with a read of the same keys. An answer holds for
 * those who came before the question left; all who come while it is out share the next one.
 */

import { type Client, ClientError, type ClientErrorCode, kv, statusText } from "@kvorum/client";
import { OWN_CALL_TIMEOUT_MS } from "../limits.ts";

/**
 * `permitted`, or the reason why not, as members word it; `unknown`: the cluster did not say, and
 * only a watch of their own will.
 */
export type Verdict =
  | { readonly kind: "permitted" | "unknown" }
  | { readonly kind: "refused"; readonly reason: string };

export interface ReadQuestion {
  /** Stands for the caller and the keys. */
  readonly id: string;
  readonly token: string;
  /** As the cluster knows them. */
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

interface Round {
  next: Promise<Verdict> | null;
  readonly answer: Promise<Verdict>;
}

const refusals: ReadonlySet<ClientErrorCode> = new Set([
  ...(["PermissionDenied", "UserEmpty", "UserNotFound"] as const),
  ...(["InvalidAuthToken", "AuthOldRevision"] as const),
]);
/** What an empty key of a watch stands for; reads take none. */
const FIRST_KEY = Uint8Array.of(0);

export class ReadChecks {
  readonly #client: Client;
  readonly #rounds = new Map<string, Round>();

  constructor(client: Client) {
    this.#client = client;
  }

  /** Rejects only with what is a bug. */
  ask(question: ReadQuestion): Promise<Verdict> {
    const round = this.#rounds.get(question.id);
    if (round === undefined) return this.#begin(question);
    round.next ??= round.answer.then(() => this.#begin(question));
    return round.next;
  }

  #begin(question: ReadQuestion): Promise<Verdict> {
    const { id } = question;
    const answer = this.#read(question);
    const round: Round = { answer, next: null };
    this.#rounds.set(id, round);
    const end = (): void => {
      if (round.next === null) this.#rounds.delete(id);
    };
    answer.then(end, end);
    return answer;
  }

  async #read({ token, key, rangeEnd }: ReadQuestion): Promise<Verdict> {
    const request = {
      key: key.length === 0 ? FIRST_KEY : key,
      rangeEnd,
      serializable: true,
      countOnly: true,
    };
    try {
      await this.#client.unary(kv.range, request, { token, timeoutMs: OWN_CALL_TIMEOUT_MS });
      return { kind: "permitted" };
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      if (!refusals.has(error.code)) return { kind: "unknown" };
      return { kind: "refused", reason: statusText(error.status, error.description) };
    }
  }
}
