import { useState } from "preact/hooks";
import { formatCount } from "../../../text/format.ts";
import { visible } from "../../../text/visible.ts";
import { openDialog } from "../../../ui/dialog.tsx";
import { Checkbox } from "../../../ui/fields.tsx";
import { toast, toastError } from "../../../ui/toast.tsx";
import { download } from "../../../ui/transfer.ts";
import { formatExport } from "../data/export-file.ts";
import { BULK_BYTES, BULK_KEYS } from "../data/limits.ts";
import { type Plan, writeSteps } from "../data/plans.ts";
import { readAll, tooLarge } from "../data/store.ts";
import { readKeys } from "../data/transactions.ts";
import { brokenSyntax } from "../value/syntax-check.ts";
import { PlanDialog } from "./plan-dialog.tsx";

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
  openDialog((close) => <ImportDialog onClose={close} />);
}

async function planImport(file: File, overwrites: boolean, signal: AbortSignal): Promise<Plan> {
  // An export is larger than its data, because of base64 and escapes.
  if (file.size > 3 * BULK_BYTES) throw tooLarge();
  const { parseImport } = await import("../data/import-file.ts");
  const entries = parseImport(new Uint8Array(await file.arrayBuffer()), file.name);
  if (entries.length > BULK_KEYS) throw tooLarge();
  const existing = await readKeys(
    entries.map(({ key }) => key),
    signal,
  );
  const all = writeSteps(
    entries.map(({ key, value }) => ({ key, value, lease: null })),
    existing,
  );
  const steps = all.filter(([change]) => overwrites || change!.before === null);
  const leased = entries.filter(({ key, hadLease }) => hadLease && !existing.has(key)).length;
  const broken: string[] = [];
  for (const { key, before, after } of steps.flat())
    if (before && (await brokenSyntax(key, before.value, after!.value))) broken.push(key);
  const notes = [
    broken.length > 0 &&
      `Valid JSON or YAML will be replaced with invalid text in ${formatCount(broken.length, "key")}, such as ${visible(broken[0]!)}.`,
    all.length > steps.length &&
      `Skipping ${formatCount(all.length - steps.length, "existing key")} with a different value.`,
    leased > 0 &&
      `Leases are not imported, so ${formatCount(leased, "key")} will no longer expire.`,
  ];
  return { steps, notes: notes.filter((note) => note !== false) };
}

function ImportDialog({ onClose }: { onClose(): void }) {
  const [file, setFile] = useState<File | undefined>();
  const [overwrites, setOverwrites] = useState(true);
  return (
    <PlanDialog
      title="Import keys"
      submitLabel="Import"
      plan={async (signal) => (file ? await planImport(file, overwrites, signal) : null)}
      inputs={[file, overwrites]}
      onClose={onClose}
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
        onChange={(event) => setFile(event.currentTarget.files?.[0])}
      />
      <Checkbox label="Overwrite existing keys" value={overwrites} onValue={setOverwrites} />
    </PlanDialog>
  );
}
