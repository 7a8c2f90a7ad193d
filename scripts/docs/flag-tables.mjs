// Tables of flags. A flag is described as `{ name, aliases, defaultValue, meaning }`.

import { defaultText } from "../command-tables.mjs";
import { code, escaped, table } from "./markdown.mjs";

/** Returns an empty string if there are no flags. */
export function flagTable(flags) {
  const rows = flags.map(({ name, aliases = [], defaultValue, meaning }) => {
    const [first, ...others] = [name, ...aliases].map(
      (one) => (one.length === 1 ? "-" : "--") + one,
    );
    // As in --help, the default follows the name. Most flags are empty or false by default.
    const withDefault = ["", "false"].includes(defaultValue) ? first : `${first}=${defaultValue}`;
    return [[withDefault, ...others].map(code).join(", "), escaped(meaning)];
  });
  return rows.length === 0 ? "" : table(["Flag and default", "Description"], rows);
}

/** Describes a `FlagSpec` of the command kit, which may have `aliases` instead of a shorthand. */
export function describeFlag(flag) {
  const value = flag.defaultValue;
  return {
    name: flag.name,
    aliases: flag.shorthand === undefined ? flag.aliases : [flag.shorthand],
    defaultValue: flag.type === "duration" ? defaultText(flag).slice("=".length) : String(value),
    meaning: flag.usage,
  };
}
