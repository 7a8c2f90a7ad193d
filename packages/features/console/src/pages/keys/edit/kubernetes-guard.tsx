/** Requires a typed confirmation before the console writes or deletes a Kubernetes object. */

import { useState } from "preact/hooks";
import { TextField } from "../../../ui/fields.tsx";
import { Notice } from "../../../ui/states.tsx";

const CONFIRMATION = "kubernetes";

/** Returns the form fields to show, and whether the dialog may be submitted. */
export function useKubernetesGuard(isNeeded: boolean) {
  const [typed, setTyped] = useState("");
  const fields = isNeeded && (
    <>
      <Notice tone="warning" title="This changes Kubernetes objects directly">
        The API server's validation, admission control and finalizers are bypassed. Use kubectl if
        you can.
      </Notice>
      <div data-disposable>
        <TextField label={`Type ${CONFIRMATION} to confirm`} value={typed} onValue={setTyped} />
      </div>
    </>
  );
  return { fields, isSatisfied: !isNeeded || typed === CONFIRMATION };
}
