/**
 * Reads the configuration file (docs/spec/etcd-command.md 4.3). A key is either the
 * case-insensitive name of a current or legacy flag, or a section from config-sections.ts. Unknown
 * keys are logged, and recorded for ineffective-settings.ts if they resemble a setting.
 *
 * A file is used instead of etcd's flags and environment variables, so its settings start from the
 * defaults.
 */

import { decodeTextFile, isWithinEdits, ValueError } from "@kvorum/base";
import { goErrorText } from "@kvorum/telemetry";
import { ConfigFileError } from "./config-file-error.ts";
import { type Section, sectionPath, sections } from "./config-sections.ts";
import { applyValue, typeMismatch } from "./config-values.ts";
import { parseYaml } from "./config-yaml.ts";
import { type Notice, SettingsDraft } from "./draft.ts";
import { type FlagName, type FlagTable, flagNames, isFlagName } from "./flags.ts";
import { misspellingsOf } from "./ineffective-settings.ts";
import { olderFlags } from "./older-flags.ts";

const MAX_FILE_BYTES = 4 * 1024 * 1024;

/** The largest edit distance at which an unknown key is reported as a typo. */
const MAX_TYPO_DISTANCE = 2;

const NO_EFFECT = "configuration file key has no effect";

/** Flags that select an action instead of a setting. */
const commandLineOnly: ReadonlySet<string> = new Set<FlagName>(["config-file", "version"]);

/**
 * Settings that disable verification. Go etcd reads these settings only inside their section and
 * ignores them at the top level. A file that contains the section may therefore have run under Go
 * etcd with verification enabled. In such a file, the top-level key must not disable verification.
 */
const disablesVerification: ReadonlySet<string> = new Set<FlagName>([
  "peer-skip-client-san-verification",
  "discovery-insecure-skip-tls-verify",
]);

/** Returns the contents of a file, or throws the system error. */
export type ReadFile = (path: string) => Uint8Array;

/** @throws ConfigFileError */
export function readConfigFile(
  path: string,
  readFile: ReadFile,
  extensionFlags: FlagTable = {},
): SettingsDraft {
  return parseConfigFile(readConfigText(path, readFile), extensionFlags);
}

/** @throws ConfigFileError */
export function readConfigText(path: string, readFile: ReadFile): string {
  let bytes: Uint8Array;
  try {
    bytes = readFile(path);
  } catch (error) {
    throw new ConfigFileError(goErrorText(error));
  }
  if (bytes.length > MAX_FILE_BYTES) {
    throw new ConfigFileError(`configuration file ${path} is larger than ${MAX_FILE_BYTES} bytes`);
  }
  let text: string;
  try {
    text = decodeTextFile(bytes);
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
    throw new ConfigFileError(`configuration file ${path}: ${error.message}`);
  }
  // A failed deployment leaves such a file, and the defaults would select a new data directory.
  if (text.replace(/^(---|null)/gm, "").trim() === "") {
    throw new ConfigFileError(
      `configuration file ${path} is empty; restore its settings, or add a comment to use the defaults`,
    );
  }
  return text;
}

/** @throws ConfigFileError */
export function parseConfigFile(text: string, extensionFlags: FlagTable = {}): SettingsDraft {
  const draft = new SettingsDraft(extensionFlags);
  const content = parseYaml(text, (key) => {
    const message = "configuration file key is repeated; only its last value has an effect";
    draft.notices.push({ level: "warn", message, fields: { key } });
  });
  if (content === null) return draft;
  const entries = entriesOf(content, "config", "embed.configYAML");
  const present = new Set(entries.map(({ key }) => key));
  // Sections are read first because they take precedence over top-level keys.
  for (const { key, value } of entries) {
    if (Object.hasOwn(sections, key)) readSection(draft, sections[key]!, value, [key]);
  }
  const setBySection = new Set(flagNames.filter((name) => draft.isSet(name)));
  const meantBy = misspellingsOf([
    ...flagNames,
    ...Object.keys(extensionFlags),
    ...Object.keys(sections),
    "root-password",
  ]);
  for (const { key, written, value } of entries) {
    if (Object.hasOwn(sections, key)) continue;
    const name = Object.hasOwn(extensionFlags, key) ? key : flagOfKey(key);
    if (name === null) {
      const known = [...flagNames, ...Object.keys(extensionFlags), ...Object.keys(sections)];
      draft.notices.push(unknownKey(written, [], known));
      recordMisnamed(draft, written, meantBy(written), value);
      continue;
    }
    const older = olderFlags.get(name);
    const setting = older?.means === "flag" ? older.flag : name;
    const path = sectionPath(setting);
    const isShadowed =
      path !== null &&
      (setBySection.has(setting as FlagName) ||
        (disablesVerification.has(setting) && present.has(path[0]!)));
    if (isShadowed) {
      const fields = { key: written, "use-instead": path.join(": ") };
      draft.notices.push({ level: "warn", message: NO_EFFECT, fields });
      const problem = `the key ${written} has no effect: remove it, or set ${path.join(": ")} instead`;
      draft.ineffective.push({ setting, value: { written: value }, problem });
    } else if (commandLineOnly.has(name)) {
      draft.notices.push({ level: "warn", message: NO_EFFECT, fields: { key: written } });
    } else {
      applyValue(draft, name, value, key);
    }
  }
  // In a file, etcd treats 0 as the default of one year.
  if (draft.settings["self-signed-cert-validity"] === 0) {
    draft.adjust("self-signed-cert-validity", 1);
  }
  return draft;
}

interface Entry {
  /** In lower case. */
  readonly key: string;
  /** The key as it appears in the file. */
  readonly written: string;
  readonly value: unknown;
}

/**
 * Returns those entries of an object that have a value.
 * @throws ConfigFileError if `object` is not an object
 */
function entriesOf(object: unknown, key: string, goType: string): readonly Entry[] {
  if (!(object instanceof Map)) throw typeMismatch(object, key, goType);
  return [...(object as Map<unknown, unknown>)]
    .filter(([, value]) => value !== null)
    .map(([name, value]) => ({ key: String(name).toLowerCase(), written: String(name), value }));
}

/** Returns the current or legacy flag that corresponds to a lower-case key, or null. */
function flagOfKey(key: string): string | null {
  if (isFlagName(key)) return key;
  for (const [name, { means }] of olderFlags) {
    // Ignored flags have names such as `config` and `snapshot`, which other tools may use as keys.
    if (name.toLowerCase() === key && means !== "nothing") return name;
  }
  return null;
}

function readSection(
  draft: SettingsDraft,
  { goType, keys }: Section,
  object: unknown,
  path: readonly string[],
): void {
  for (const { key, written, value } of entriesOf(object, path.join("."), goType)) {
    const target = Object.hasOwn(keys, key) ? keys[key]! : null;
    if (target === null) {
      draft.notices.push(unknownKey(written, path, Object.keys(keys)));
      recordMisnamed(draft, [...path, written].join(": "), meantInSection(keys, written), value);
    } else if (typeof target === "string")
      applyValue(draft, target, value, [...path, key].join("."));
    else readSection(draft, target, value, [...path, key]);
  }
}

/** Records an unknown key if it resembles `meant`, which is a setting or a section. */
function recordMisnamed(
  draft: SettingsDraft,
  key: string,
  meant: string | null,
  value: unknown,
): void {
  if (meant === null) return;
  const add = (setting: string | null, written: unknown, name: string): void => {
    if (setting === null) return;
    const problem = `the key ${key} has no effect: remove it, or set ${name} instead`;
    draft.ineffective.push({ setting, value: { written }, problem });
  };
  if (!Object.hasOwn(sections, meant)) {
    const setting = meant === "root-password" ? "root-password-file" : meant;
    add(setting, value, (key.includes(": ") && sectionPath(setting)?.join(": ")) || setting);
  } else if (value instanceof Map) {
    for (const entry of entriesOf(value, key, "")) {
      add(meantInSection(sections[meant]!.keys, entry.written), entry.value, meant);
    }
  }
}

const sectionMatchers = new Map<Section["keys"], (written: string) => string | null>();

/** Returns the setting that a key in a section probably means, or null. */
function meantInSection(keys: Section["keys"], written: string): string | null {
  let matcher = sectionMatchers.get(keys);
  if (matcher === undefined) {
    const settings = new Map<string, string>();
    for (const [key, target] of Object.entries(keys)) {
      if (typeof target === "string") settings.set(key, target).set(target, target);
    }
    const ca = settings.get("trusted-ca-file");
    if (ca !== undefined) {
      // The name that old releases of etcd used, and the TLS settings that have only a top-level key.
      const crl = ca.startsWith("peer-") ? "peer-crl-file" : "client-crl-file";
      settings.set("ca-file", ca).set("crl-file", crl);
      for (const name of [crl, "cipher-suites", "tls-min-version"]) settings.set(name, name);
    }
    const meantBy = misspellingsOf([...settings.keys()]);
    matcher = (key) => settings.get(meantBy(key) ?? "") ?? null;
    sectionMatchers.set(keys, matcher);
  }
  return matcher(written);
}

/**
 * Builds the notice for an unknown key. A likely typo gets a warning. Other unknown keys may belong
 * to other tools, and etcd ignores them silently.
 */
function unknownKey(written: string, path: readonly string[], known: readonly string[]): Notice {
  const key = [...path, written].join(": ");
  // Also recognizes `--data-dir`, `data_dir` and `ETCD_DATA_DIR`.
  const normalized = written
    .toLowerCase()
    .replace(/^(-+|etcd_)/, "")
    .replaceAll("_", "-");
  const meant =
    known.find((name) => name === normalized) ??
    known.find((name) => isWithinEdits(normalized, name, MAX_TYPO_DISTANCE));
  return meant === undefined
    ? { level: "info", message: NO_EFFECT, fields: { key } }
    : { level: "warn", message: NO_EFFECT, fields: { key, "did-you-mean": meant } };
}
