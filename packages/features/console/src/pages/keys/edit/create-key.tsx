import { toBytes } from "@kvorum/key-formats/bytes";
import { useState } from "preact/hooks";
import { call } from "../../../api/client.ts";
import { isProblem } from "../../../api/problem.ts";
import { navigate } from "../../../navigation/router.ts";
import { FormDialog, openDialog } from "../../../ui/dialog.tsx";
import { TextField } from "../../../ui/fields.tsx";
import { toast } from "../../../ui/toast.tsx";
import { keysHref } from "../data/location.ts";
import { noteWrite } from "../data/store.ts";
import { type Input, ValueInput, valueOfInput } from "../value/value-input.tsx";
import { KeyField } from "./key-field.tsx";

export function createKey(initialKey: string): void {
  openDialog(<CreateDialog initialKey={initialKey} />);
}

function CreateDialog(props: { initialKey: string }) {
  const [key, setKey] = useState(props.initialKey);
  const [ttl, setTtl] = useState("");
  const [input, setInput] = useState<Input>({ format: "text", text: "" });
  const [takenKey, setTakenKey] = useState<string | null>(null);
  const value = valueOfInput(input);
  const create = async () => {
    try {
      const { revision } = await call<{ revision: number }>("PUT", "keys", {
        query: { key, ttl: ttl.trim() || undefined },
        headers: { "If-None-Match": "*" },
        body: toBytes(value!),
      });
      noteWrite(revision);
    } catch (error) {
      if (!isProblem(error, "PreconditionFailed")) throw error;
      setTakenKey(key);
      throw new Error("Nothing was written, because the key already exists.", { cause: error });
    }
    toast(`Created ${key}`);
    navigate(keysHref({ key }));
  };
  return (
    <FormDialog
      title="New key"
      isWide
      submitLabel="Create"
      canSubmit={key !== "" && value !== null}
      action={create}
    >
      <div class="create-fields">
        <KeyField
          label="Key"
          value={key}
          onValue={setKey}
          error={key === takenKey ? "Choose another name." : null}
        />
        <TextField
          label="Time to live"
          placeholder="None, or 30s, 5m, 1h"
          value={ttl}
          onValue={setTtl}
        />
      </div>
      <div class="stack create-value">
        <ValueInput input={input} onInput={setInput} />
      </div>
    </FormDialog>
  );
}
