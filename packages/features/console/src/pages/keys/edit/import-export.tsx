import { splitHeader, storedValue } from "@kvorum/key-formats/consul";
import { formatExport } from "@kvorum/key-formats/export-file";
import type { ImportChoices, ImportFile } from "@kvorum/key-formats/import-file";
import { IMPORT_BYTES } from "@kvorum/key-formats/limits";
import { useState } from "preact/hooks";
import { useResource } from "../../../api/hooks.ts";
import { formatCount } from "../../../text/format.ts";
import { visible } from "../../../text/visible.ts";
import { openDialog } from "../../../ui/dialog.tsx";
import { Checkbox } from "../../../ui/fields.tsx";
import { ErrorState } from "../../../ui/states.tsx";
import { toast, toastError } from "../../../ui/toast.tsx";
import { download } from "../../../ui/transfer.ts";
import { type Plan, writeSteps } from "../data/plans.ts";
import { readAll, tooLarge } from "../data/store.ts";
import { readKeys } from "../data/transactions.ts";
import { brokenSyntax } from "../value/syntax-check.ts";
import { PlanDialog } from "./plan-dialog.tsx";
import { SheetFields } from "./sheet-fields.tsx";

/** A file name that is safe on every system. */
export const fileNameOf = (key: string): string =>
  key
    .replace(/[^\w.-]+/g, "-")
    .slice(-100)
    .replace(/^[.-]+|-$/g, "") || "keys";

export function exportKeys(prefix: string, revision: number | undefined): void {
  readAll(prefix, revision).then((found) => {
    download(`${fileNameOf(prefix)}-${found.revision}.json`, [
      formatExport(found.entries, found.revision),
    ]);
    toast(`Exported ${formatCount(found.entries.length, "key")}`);
  }, toastError);
}

export function importKeys(): void {
  openDialog(<ImportDialog />);
}

async function readImport(file: File): Promise<ImportFile> {
  if (file.size > IMPORT_BYTES) throw tooLarge();
  const { parseImport } = await import("@kvorum/key-formats/import-file");
  return parseImport(new Uint8Array(await file.arrayBuffer()), file.name);
}

async function planImport(
  file: ImportFile,
  choices: ImportChoices,
  overwrites: boolean,
  signal: AbortSignal,
): Promise<Plan | null> {
  const entries = (await import("@kvorum/key-formats/import-file")).entriesOf(file, choices);
  if (entries === null) return null;
  const existing = await readKeys(
    entries.map(({ key }) => key),
    signal,
  );
  const all = writeSteps(
    entries.map((entry) => ({
      key: entry.key,
      value: storedValue(entry, existing.get(entry.key)?.value),
      lease: null,
    })),
    existing,
  );
  const steps = all.filter(([change]) => overwrites || change!.before === null);
  const leased = entries.filter(({ key, hadLease }) => hadLease && !existing.has(key)).length;
  const broken: string[] = [];
  for (const { key, before, after } of steps.flat())
    if (
      before &&
      (await brokenSyntax(
        key,
        splitHeader(key, before.value).value,
        splitHeader(key, after!.value).value,
      ))
    )
      broken.push(key);
  const padded = entries.filter(
    ({ key, value }) => file.rows && [key, value].some((cell) => /^ | $/.test(cell)),
  );
  const notes = [
    padded.length > 0 &&
      `Spaces around the key or the value will be stored for ${formatCount(padded.length, "row")}, such as ${visible(padded[0]!.key)}.`,
    broken.length > 0 &&
      `Valid JSON or YAML will be replaced with invalid text in ${formatCount(broken.length, "key")}, such as ${visible(broken[0]!)}.`,
    all.length > steps.length &&
      `Skipping ${formatCount(all.length - steps.length, "existing key")} with a different value.`,
    leased > 0 &&
      `Leases are not imported, so ${formatCount(leased, "key")} will no longer expire.`,
  ];
  return { steps, notes: notes.filter((note) => note !== false) };
}

function ImportDialog() {
  const [file, setFile] = useState<File | undefined>();
  const [overwrites, setOverwrites] = useState(true);
  const [choices, setChoices] = useState<ImportChoices>({});
  const { data, error } = useResource(async () => file && (await readImport(file)), [file]);
  return (
    <PlanDialog
      title="Import keys"
      submitLabel="Import"
      plan={async (signal) => (data ? await planImport(data, choices, overwrites, signal) : null)}
      inputs={[data, choices, overwrites]}
    >
      <p class="muted">
        Choose a flat JSON or YAML file, a CSV file with keys and values in two columns, an export
        of this console, or the output of <code>etcdctl get -w json</code> or{" "}
        <code>consul kv export</code>.
      </p>
      <input
        type="file"
        class="file-input"
        aria-label="File to import"
        onChange={(event) => {
          setFile(event.currentTarget.files?.[0]);
          setChoices({});
        }}
      />
      <ErrorState error={error} />
      {data?.rows && <SheetFields rows={data.rows} chosen={choices} onChoice={setChoices} />}
      {data?.origin === "consul" && (
        <Checkbox
          label="Store the keys for Consul clients: below consul/, with their flags"
          value={!choices.isPlain}
          onValue={(isChecked) => setChoices({ isPlain: !isChecked })}
        />
      )}
      <Checkbox label="Overwrite existing keys" value={overwrites} onValue={setOverwrites} />
    </PlanDialog>
  );
}
