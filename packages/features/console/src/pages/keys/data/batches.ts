import { transactionsOf } from "@kvorum/key-formats/planner";
import { isProblem, Problem } from "../../../api/problem.ts";
import { BATCH_BYTES, BATCH_ITEMS } from "./limits.ts";

/** Sends the items in order, in batches that fit the member's limits. */
export async function inBatches<Item>(
  items: readonly Item[],
  bytesOf: (item: Item) => number,
  send: (batch: Item[]) => Promise<void>,
): Promise<void> {
  let maxItems = BATCH_ITEMS;
  for (let done = 0; done < items.length;) {
    const batch = transactionsOf(items.slice(done, done + maxItems), BATCH_BYTES, bytesOf)[0]!;
    try {
      await send(batch);
      done += batch.length;
    } catch (error) {
      // A 413 may also come from a reverse proxy.
      const isTooLarge =
        isProblem(error, "TooManyOps") || (error instanceof Problem && error.status === 413);
      if (!isTooLarge || batch.length === 1) throw error;
      maxItems = batch.length >> 1;
    }
  }
}
