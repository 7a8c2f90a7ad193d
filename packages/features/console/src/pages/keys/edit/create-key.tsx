import { toBytes } from "@kvorum/key-formats/bytes";
import { useState } from "preact/hooks";
import { call } from "../../../api/client.ts";
import { isProblem } from "../../../api/problem.ts";
import type { Attempt } from "../../../api/timeout.ts";
import { navigate } from "../../../navigation/router.ts";
import { defineDialog, FormDialog, useDialogState } from "../../../ui/dialogs/index.ts";
import { toast } from "../../../ui/toast.tsx";
import { keysHref } from "../data/location.ts";
import { list, noteWrite } from "../data/store.ts";
import { type Input, ValueInput, valueOfInput } from "../value/value-input.tsx";
import { KeyField } from "./key-field.tsx";
import { useLeaseChoice } from "./lease-choice.tsx";

export const createKey = defineDialog({
  id: "create-key",
  render: (initialKey: string) => <CreateDialog initialKey={initialKey} />,
}).open;

/** A key that the user may write but not read is reported as missing. */
async function exists(key: string, signal: AbortSignal): Promise<boolean> {
  const { entries } = await list({ from: key || "\0", to: `${key}\0\0`, values: false }, signal);
  return entries.some((entry) => entry.key === key);
}

function CreateDialog(props: { initialKey: string }) {
  const [key, setKey] = useState(props.initialKey);
  const [input, setInput] = useState<Input>({ format: "text", text: "" });
  const isTaken = useDialogState((signal) => exists(key, signal), [key]).data === true;
  const lease = useLeaseChoice("none");
  const value = valueOfInput(input);
  const create = async ({ signal }: Attempt) => {
    try {
      const { revision } = await call<{ revision: number }>("PUT", "keys", {
        query: { key, ...lease.query },
        signal,
        headers: { "If-None-Match": "*" },
        body: toBytes(value!),
      });
      noteWrite(revision);
    } catch (error) {
      if (!isProblem(error, "PreconditionFailed")) throw error;
      throw new Error("Nothing was changed, because the key already exists.", { cause: error });
    }
    toast(`Created ${key}`);
    navigate(keysHref({ key }));
  };
  return (
    <FormDialog
      title="New key"
      isWide
      submitLabel="Create"
      canSubmit={key !== "" && !isTaken && value !== null && lease.isValid}
      action={create}
    >
      <KeyField
        label="Key"
        value={key}
        onValue={setKey}
        error={isTaken ? "This key already exists. Choose another name." : null}
      />
      {lease.fields}
      <div class="stack create-value">
        <ValueInput input={input} onInput={setInput} />
      </div>
    </FormDialog>
  );
}
