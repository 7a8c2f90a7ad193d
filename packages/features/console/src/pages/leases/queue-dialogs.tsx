/** The dialog that deletes the key of a lock's holder or waiter. */

import { bytesField, toBase64 } from "@kvorum/key-formats/bytes";
import { call, get } from "../../api/client.ts";
import { isProblem } from "../../api/problem.ts";
import type { Attempt } from "../../api/timeout.ts";
import { defineDialog, FormDialog } from "../../ui/dialogs/index.ts";
import { SafeText } from "../../ui/safe-text.tsx";
import { toast } from "../../ui/toast.tsx";
import { isElection, type Participant, type Queue } from "./queues.ts";

interface Eviction {
  readonly queue: Queue;
  readonly participant: Participant;
  reload(): void;
}

/** Returns the participant's neighbors, or null if it has left the queue. */
async function readPosition({ queue: { name }, participant }: Eviction, signal: AbortSignal) {
  // Unlike `/locks`, the list has a queue whose name is empty, and truncates a very long queue.
  const query = { cursor: toBase64(name), limit: 1 };
  const { queues } = await get<{ queues: Queue[] }>("lock-queues", query, signal);
  const rows = queues.flatMap(({ holder, waiters }) => [holder, ...waiters]);
  const index = rows.findIndex(
    ({ key, token }) => key === participant.key && token === participant.token,
  );
  return index < 0 ? null : { ahead: rows[index - 1], hasSuccessor: index + 1 < rows.length };
}

/**
 * Deletes the participant's key, unless it or the participant `ahead` of it has left the queue. A
 * waiter cannot have become the holder while the one ahead of it is still there.
 */
async function deleteIfUnmoved(
  participant: Participant,
  ahead: Participant | undefined,
  signal: AbortSignal,
) {
  const json = {
    if: [participant, ...(ahead ? [ahead] : [])].map(({ key, token }) => ({
      ...bytesField("key", key),
      createRevision: token,
    })),
    do: [bytesField("delete", participant.key)],
  };
  try {
    await call("POST", "txn", { json, signal });
  } catch (cause) {
    if (!isProblem(cause, "TransactionFailed")) throw cause;
    throw new Error("Nothing was changed, because the queue has moved. Review it again.", {
      cause,
    });
  }
}

const eviction = defineDialog({
  id: "evict",
  title: "Remove from the queue",
  read: readPosition,
  basis: (position) => position && (position.ahead?.token ?? position.hasSuccessor),
  render({ queue, participant, reload }, position) {
    if (position === null) return "This client has left the queue.";
    const { ahead, hasSuccessor } = position;
    const isHolder = ahead === undefined;
    const held = isElection(queue) ? "leadership" : "lock";
    // Otherwise a click that was meant to remove a waiter could release the lock.
    if (isHolder && participant.token !== queue.holder.token)
      return `This client no longer waits. It now holds the ${held}.`;
    const action = async ({ signal }: Attempt) => {
      await deleteIfUnmoved(participant, ahead, signal).finally(reload);
      toast(isHolder ? `Released the ${held}` : "Removed the client from the queue");
    };
    const successor = hasSuccessor
      ? "The next client in the queue takes over."
      : `No client is waiting, so the ${held} becomes free.`;
    return (
      <FormDialog
        title={isHolder ? `Release the ${held}` : "Remove from the queue"}
        submitLabel={isHolder ? `Release ${held}` : "Remove from queue"}
        isDanger
        action={action}
      >
        <p>
          This deletes the key{" "}
          <code>
            <SafeText text={participant.key} />
          </code>
          .
        </p>
        <p>
          {isHolder
            ? `${successor} The current holder may not notice and keep working, so stop it first.`
            : "The client loses its position, but may not notice. It can keep waiting until the clients ahead of it have left, and then fail or act as the holder, so stop it first."}
        </p>
      </FormDialog>
    );
  },
});

export const evict = (queue: Queue, participant: Participant, reload: () => void) =>
  eviction.open({ queue, participant, reload });
