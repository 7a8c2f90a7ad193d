/** The choices of the import dialog's "Read as" field. */
export const FORMATS = {
  auto: "Automatic",
  flatten: "Nested YAML or JSON",
  whole: "Whole file",
  yaml: "Flat YAML",
  json: "Flat JSON",
  csv: "CSV",
  properties: ".properties",
  env: ".env",
};

const NAME = /\b(?:yaml|json|csv|properties|env)\b/g;
const ADVICE = RegExp(
  `([Pp]ass |or |need )--format((?:,? (?:or )?(?:--format )?${NAME.source})*)`,
  "g",
);

/** The parsers' messages name the flag of `kvorum import`. This names the dialog's field instead. */
export function withoutFormatFlag(message: string): string {
  return message.replace(ADVICE, (_, verb: string, list: string) => {
    if (list === "") return `${verb}another choice under "Read as"`;
    const titles = list
      .replaceAll("--format ", "")
      .replace(NAME, (name) => `"${FORMATS[name as keyof typeof FORMATS]}"`);
    return `${verb.replace("pass", "choose").replace("Pass", "Choose")}${titles.trim()} under "Read as"`;
  });
}
