/**
 * Converts the values of a configuration file to settings. A value may be written in the flag's
 * command-line syntax, or with the type that etcd requires in the file, such as nanoseconds for a
 * duration or an array for a list.
 */

import { quoteText, ValueError } from "@kvorum/base";
import { ConfigFileError } from "./config-file-error.ts";
import { TypedScalar } from "./config-yaml.ts";
import type { SettingsDraft } from "./draft.ts";
import { type FlagKind, kindParsers } from "./flag-kinds.ts";
import { kindOfSetting, type SettingName, type Settings } from "./flags.ts";
import { olderFlags } from "./older-flags.ts";

/**
 * The Go type of each flag kind, as it appears in etcd's error messages. Kinds that are not listed
 * are strings.
 */
const goTypes: { readonly [K in FlagKind]?: string } = {
  boolean: "bool",
  uint: "uint",
  uint32: "uint32",
  uint64: "uint64",
  int: "int",
  int64: "int64",
  duration: "time.Duration",
  list: "[]string",
  set: "[]string",
};

const commaSeparatedKinds: ReadonlySet<FlagKind> = new Set<FlagKind>([
  "urls",
  "optionalUrls",
  "origins",
  "repeated",
  "gates",
  "deprecation",
]);

/**
 * @param name - a setting, or a flag of an older release
 * @param key - the dotted path of the value in the file, for error messages
 * @throws ConfigFileError
 */
export function applyValue(draft: SettingsDraft, name: string, value: unknown, key: string): void {
  const kind = draft.kindOf(name) ?? kindOfSetting(name as SettingName);
  const setValue = (typed: unknown): void =>
    draft.setValue(name as SettingName, typed as Settings[SettingName]);
  // Templates write an empty string for an unset value. Keep the default, as for an empty
  // environment variable.
  if (value === "" && kind !== "text") return;
  if (Array.isArray(value) && (kind === "list" || kind === "set") && !olderFlags.has(name)) {
    // Do not join the elements into a flag value, because an element may contain a comma.
    const elements = value.map((element) => scalarText(element, key));
    setValue(kind === "set" ? [...new Set(elements)].sort() : elements);
    return;
  }
  const text = flagText(value, kind, key);
  try {
    // checkSettings() validates the cluster state later, with etcd's message.
    if (kind === "clusterState") setValue(text);
    else if (draft.kindOf(name) !== null) draft.setText(name, text);
    else setValue(kind === "boolean" ? kindParsers.boolean(text, false) : text.split(","));
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
    throw invalidValue(value, kind, key, error.message);
  }
}

/** Formats a value as it would appear on the command line. */
function flagText(value: unknown, kind: FlagKind, key: string): string {
  if (typeof value === "string") return value;
  const goType = goTypes[kind] ?? "string";
  if (Array.isArray(value) && (commaSeparatedKinds.has(kind) || goType === "[]string")) {
    return value.map((element) => scalarText(element, key)).join(",");
  }
  if (!(value instanceof TypedScalar)) throw typeMismatch(value, key, goType);
  if (goType === "string" || goType === "[]string") return value.source;
  // Templates write large integers as floats: 8.589934592e+09.
  const typed = Number.isInteger(value.value) ? BigInt(value.value) : value.value;
  if (kind !== "duration") return String(typed);
  if (typeof typed !== "bigint") throw typeMismatch(value, key, goType);
  return `${typed}ns`;
}

function scalarText(value: unknown, key: string): string {
  if (typeof value === "string") return value;
  if (value instanceof TypedScalar) return value.source;
  throw typeMismatch(value, key, "string");
}

function invalidValue(value: unknown, kind: FlagKind, key: string, reason: string): Error {
  if (kind === "gates") return new ConfigFileError(reason, false, key);
  if (kind === "duration" && typeof value === "string") {
    return new ConfigFileError(
      `invalid value ${quoteText(value)} for ${key}: expected a duration such as "5s", or an unquoted number of nanoseconds`,
    );
  }
  const goType = goTypes[kind];
  if (goType !== undefined) return typeMismatch(value, key, goType);
  // etcd's error message names the wrong key in this case. Match that message.
  const shown = key === "advertise-client-urls" ? "advertise-peer-urls" : key;
  return new ConfigFileError(`unexpected error setting up ${shown}: ${reason}`, true);
}

/** The error of Go's JSON decoder, which etcd prints for a value of the wrong type. */
export function typeMismatch(value: unknown, key: string, goType: string): ConfigFileError {
  const isTextField = /-urls$|^(cors|host-whitelist|(client|peer)-transport-security)/.test(key);
  const struct = isTextField ? "configYAML.configJSON" : "configYAML.Config";
  return new ConfigFileError(
    "error unmarshaling JSON: while decoding JSON: json: cannot unmarshal " +
      `${jsonType(value, goType)} into Go struct field ${struct}.${key} of type ${goType}`,
  );
}

function jsonType(value: unknown, goType: string): string {
  if (typeof value === "string") return "string";
  if (!(value instanceof TypedScalar)) return Array.isArray(value) ? "array" : "object";
  if (typeof value.value === "boolean") return "bool";
  return goType === "bool" ? "number" : `number ${value.value}`;
}
