/** The fields that choose a key's lease. */

import { useState } from "preact/hooks";
import { get } from "../../../api/client.ts";
import { orNull } from "../../../api/problem.ts";
import { formatDuration } from "../../../text/format.ts";
import { useDialogState } from "../../../ui/dialogs/index.ts";
import { SelectField, TextField } from "../../../ui/fields.tsx";
import { isTtl, LEASE_ID, TTL_HINT, ttlOf } from "../../leases/lease-input.ts";

const KINDS = [
  { value: "none", title: "None" },
  { value: "new", title: "A new lease" },
  { value: "existing", title: "An existing lease" },
] as const;

type Kind = (typeof KINDS)[number]["value"];

/** Resolves with null if the lease does not exist. */
async function readTtl(id: string, signal: AbortSignal): Promise<number | null> {
  if (!LEASE_ID.test(id) || /^0+$/.test(id)) return null;
  const lease = await orNull(get<{ ttl: number }>(`leases/${id}`, {}, signal), "LeaseNotFound");
  return lease?.ttl ?? null;
}

/** Returns the fields to show in a dialog, and the parameters for `PUT /keys`. */
export function useLeaseChoice(initial: Kind) {
  const [kind, setKind] = useState(initial);
  const [typedTtl, setTtl] = useState("");
  const [typedId, setId] = useState("");
  const ttl = typedTtl.trim();
  const id = kind === "existing" ? typedId.trim() : "";
  // The member itself rejects a lease that has expired.
  const left = useDialogState((signal) => readTtl(id, signal), [id], { basis: null }).data;
  const fields = (
    <div class="create-fields">
      <SelectField label="Lease" options={KINDS} value={kind} onValue={(one) => setKind(one)} />
      {kind === "new" && (
        <TextField
          label="Time to live"
          value={typedTtl}
          onValue={setTtl}
          hint={TTL_HINT}
          error={ttl === "" || isTtl(ttl) ? null : TTL_HINT}
        />
      )}
      {kind === "existing" && (
        <TextField
          label="Lease ID"
          isMono
          value={typedId}
          onValue={setId}
          hint={
            typeof left === "number"
              ? `${formatDuration(1000 * left)} left`
              : "Copy it from the Leases page."
          }
          error={id !== "" && left === null ? "No lease has this ID." : null}
        />
      )}
    </div>
  );
  return {
    fields,
    query: { none: {}, new: { ttl: ttlOf(ttl) }, existing: { lease: id } }[kind],
    isValid: { none: true, new: isTtl(ttl), existing: left !== null && id !== "" }[kind],
  };
}
