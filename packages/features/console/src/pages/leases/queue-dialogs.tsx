import { bytesField } from "@kvorum/key-formats/bytes";
import { call } from "../../api/client.ts";
import { isProblem } from "../../api/problem.ts";
import { confirmAction } from "../../ui/dialog.tsx";
import { SafeText } from "../../ui/safe-text.tsx";
import { toast } from "../../ui/toast.tsx";
import { isElection, type Participant, type Queue } from "./queues.ts";

/**
 * Deletes the participant's key, unless it or the participant `ahead` of it has left the queue. A
 * waiter cannot have become the holder while the one ahead of it is still there.
 */
async function deleteIfUnmoved(participant: Participant, ahead: Participant | undefined) {
  const json = {
    if: [participant, ...(ahead ? [ahead] : [])].map(({ key, token }) => ({
      ...bytesField("key", key),
      createRevision: token,
    })),
    do: [bytesField("delete", participant.key)],
  };
  try {
    await call("POST", "txn", { json });
  } catch (cause) {
    if (!isProblem(cause, "TransactionFailed")) throw cause;
    throw new Error(
      "Nothing was deleted, because the queue has moved. Cancel, and check it again.",
      { cause },
    );
  }
}

export function evict(queue: Queue, participant: Participant, reload: () => void): void {
  const { key } = participant;
  const rows = [queue.holder, ...queue.waiters];
  const ahead = rows[rows.indexOf(participant) - 1];
  const isHolder = ahead === undefined;
  const held = isElection(queue) ? "leadership" : "lock";
  confirmAction({
    title: isHolder ? `Release the ${held}` : "Remove from the queue",
    confirmLabel: isHolder ? `Release ${held}` : "Remove from queue",
    isDanger: true,
    body: (
      <>
        <p>
          This deletes the key{" "}
          <code>
            <SafeText text={key} />
          </code>
          .
        </p>
        <p>
          {isHolder
            ? "The next client in the queue takes over. The current one may not notice and keep working, so stop it first."
            : "The client loses its position, and its attempt fails."}
        </p>
      </>
    ),
    async action() {
      await deleteIfUnmoved(participant, ahead).finally(reload);
      toast(isHolder ? `Released the ${held}` : "Removed the client from the queue");
    },
  });
}
