/** Lets the user choose the heading row and the columns of a spreadsheet. */

import {
  dataRows,
  isFilled,
  layoutOf,
  type Rows,
  type SheetLayout,
} from "@kvorum/key-formats/sheet";
import { useMemo } from "preact/hooks";
import { formatCount } from "../../../text/format.ts";
import { visible } from "../../../text/visible.ts";
import { SelectField } from "../../../ui/fields.tsx";

const MAX_OPTIONS = 50;
const UNDECIDED = { value: "", title: "Choose…" } as const;

const excerpt = (text = ""): string => visible(text.slice(0, 60)) || "(empty)";

export function SheetFields(props: {
  rows: Rows;
  chosen: Partial<SheetLayout>;
  onChoice(chosen: Partial<SheetLayout>): void;
}) {
  const { rows, chosen, onChoice } = props;
  const layout = layoutOf(rows, chosen);
  const { headingRow } = layout;
  const valueless = useMemo(
    () => dataRows(rows, layout).filter(({ value }) => !isFilled(value)),
    [rows, chosen],
  );
  const top = rows.slice(0, Math.max(MAX_OPTIONS, headingRow ?? 0));
  const width = top.reduce((most, { length }) => Math.max(most, length), 2);
  const columns = Array.from({ length: width }, (_, at) => ({
    value: String(at),
    title: `${at + 1}: ${excerpt(rows[(headingRow || 1) - 1]?.[at])}`,
  }));
  const column = (label: string, name: "keyColumn" | "valueColumn") => (
    <SelectField
      label={label}
      options={columns}
      value={String(layout[name])}
      onValue={(at) => onChoice({ ...chosen, [name]: Number(at) })}
    />
  );
  return (
    <div class="sheet-fields">
      <SelectField
        label="Heading row"
        hint={
          headingRow === undefined
            ? "The first rows could be headings or keys. Choose one to continue."
            : "Only the rows below it are imported."
        }
        options={[
          ...(headingRow === undefined ? [UNDECIDED] : []),
          { value: "0", title: "None: the first row is a key" },
          ...top.flatMap((cells, at) =>
            cells.some(Boolean)
              ? {
                  value: String(at + 1),
                  title: `${at + 1}: ${excerpt(cells.filter(Boolean).join(" | "))}`,
                }
              : [],
          ),
        ]}
        value={String(headingRow ?? "")}
        onValue={(row) => onChoice({ headingRow: Number(row) })}
      />
      {headingRow !== undefined && (
        <>
          {column("Key column", "keyColumn")}
          {column("Value column", "valueColumn")}
          {valueless[0] && (
            <SelectField<"" | "skip" | "import">
              label={`${formatCount(valueless.length, "row")} without a value`}
              hint={`Row ${valueless[0].row}: ${excerpt(valueless[0].key)}`}
              options={[
                UNDECIDED,
                { value: "skip", title: "Skip as titles or notes" },
                { value: "import", title: "Import with empty values" },
              ]}
              value={layout.valueless ?? ""}
              onValue={(choice) => onChoice({ ...chosen, valueless: choice || undefined })}
            />
          )}
        </>
      )}
    </div>
  );
}
