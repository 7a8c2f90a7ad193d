/** Attaches a key to another lease, or makes it permanent. */

import { toBytes } from "@kvorum/key-formats/bytes";
import { isKubernetesValue } from "@kvorum/key-formats/kubernetes";
import { call } from "../../../api/client.ts";
import { isProblem } from "../../../api/problem.ts";
import type { Attempt } from "../../../api/timeout.ts";
import { defineDialog, FormDialog } from "../../../ui/dialogs/index.ts";
import { SafeText } from "../../../ui/safe-text.tsx";
import { toast } from "../../../ui/toast.tsx";
import { type FullEntry, noteWrite, readKey } from "../data/store.ts";
import { useKubernetesGuard } from "./kubernetes-guard.tsx";
import { useLeaseChoice } from "./lease-choice.tsx";

export const changeLease = defineDialog({
  id: "change-lease",
  title: "Change lease",
  read: (key: string, signal) => readKey(key, undefined, signal),
  basis: (entry) => entry?.revision,
  render: (_key, entry) => (entry ? <LeaseDialog entry={entry} /> : "This key no longer exists."),
}).open;

function LeaseDialog({ entry }: { entry: FullEntry }) {
  const { key, value, revision, lease } = entry;
  const choice = useLeaseChoice("existing");
  const guard = useKubernetesGuard(isKubernetesValue(key, value));
  const action = async ({ signal }: Attempt) => {
    const written = await call<{ revision: number; lease: string | null }>("PUT", "keys", {
      query: { key, ...choice.query },
      headers: { "If-Match": `"${revision}"` },
      body: toBytes(value),
      signal,
    }).catch((cause) => {
      if (!isProblem(cause, "PreconditionFailed")) throw cause;
      throw new Error("Nothing was changed, because the key has changed. Review it again.", {
        cause,
      });
    });
    noteWrite(written.revision);
    toast(written.lease ? `Attached ${key} to lease ${written.lease}` : `${key} has no lease now`);
  };
  return (
    <FormDialog
      title={<SafeText text={`Lease of ${key}`} maxLength={200} />}
      submitLabel="Change lease"
      canSubmit={choice.isValid && guard.isSatisfied}
      action={action}
    >
      <p>
        The key has{" "}
        {lease === null ? (
          "no lease"
        ) : (
          <>
            the lease <code>{lease}</code>
          </>
        )}
        . A key is deleted when its lease expires. This writes a new revision with the same value.
      </p>
      {choice.fields}
      {guard.fields}
    </FormDialog>
  );
}
