/** Clients on fake time that arrive within one timeout, time out, and retry until they are served. */

import { SeededRandom } from "../seeded-random.ts";
import type { FakeTime } from "./fake-time.ts";

const TIMEOUT_MS = 1000;
const MAX_TIMEOUTS = 15;
/** The time that a client needs to use a result. A result that arrives later is wasted. */
const USE_MS = 200;

interface StormAttempt {
  readonly client: number;
  readonly isOpen: boolean;
  /** Set it to be notified when the attempt times out. */
  onTimeout: () => void;
  /** Delivers the result of the expensive work. */
  respond(): void;
}

/**
 * Runs a storm whose work needs five times the clients' timeout, for 15 timeouts. Resolves with the
 * number of clients that were not served.
 * @param costMs - the server's time for one client.
 */
export async function unservedAfterStorm(
  { time, seed, costMs }: { time: FakeTime; seed: number; costMs: number },
  send: (attempt: StormAttempt) => void,
): Promise<number> {
  const random = new SeededRandom(seed);
  const clientsCount = Math.round((5 * TIMEOUT_MS) / costMs);
  let unserved = clientsCount;
  const start = (client: number): void => {
    const timeout = time.after(TIMEOUT_MS, () => {
      attempt.isOpen = false;
      attempt.onTimeout();
      time.after(random.below(TIMEOUT_MS / 2), () => start(client));
    });
    const finish = (): void => {
      timeout.cancel();
      if (attempt.isOpen) unserved--;
    };
    const respond = (): void => void time.after(USE_MS, finish);
    const attempt = { client, isOpen: true, onTimeout: () => {}, respond };
    send(attempt);
  };
  for (let client = 0; client < clientsCount; client++) {
    time.after(random.below(TIMEOUT_MS), () => start(client));
  }
  await time.advanceSettled(MAX_TIMEOUTS * TIMEOUT_MS);
  return unserved;
}
