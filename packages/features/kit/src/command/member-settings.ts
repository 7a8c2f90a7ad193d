/** Reads a member's settings from flags, a configuration file, `ETCD_*` variables or a Pod manifest. */

import { posix } from "node:path";
import { quoteText, ValueError } from "@kvorum/base";
import {
  applyEnvironment,
  applyOwnSettings,
  ConfigFileError,
  parseArguments,
  parseConfigFile,
  SettingsDraft,
} from "@kvorum/server/settings";
import { parse, YAMLError } from "yaml";
import { parseEnvironmentFile } from "./environment-file.ts";

const POD = /^kind: ["']?Pod\b|"kind": *"Pod"/m;
const VARIABLES = /^[ \t]*(export[ \t]+)?ETCD_\w+[ \t]*=/m;

export interface SettingsReader {
  /** Reads the configuration file that a flag or variable names. */
  readonly readText: (path: string) => string;
  readonly onUnknownFlag?: (name: string) => void;
}

export interface MemberSettings {
  readonly draft: SettingsDraft;
  /** Whether the settings are from a configuration file, so that the member ignores etcd's flags. */
  readonly isComplete: boolean;
  /** Returns where one of the member's paths is on its host, or null if a Pod does not mount it from there. */
  readonly hostPath: (path: string) => string | null;
}

export function isSettingsError(error: unknown): error is Error {
  return (
    error instanceof ConfigFileError || error instanceof ValueError || error instanceof YAMLError
  );
}

export function settingsFormat(text: string): "pod" | "variables" | "yaml" {
  if (POD.test(text)) return "pod";
  // Debian ships a file in which every variable is commented out.
  const isTemplate = /^[#;][ \t]*ETCD_\w+=/m.test(text) && !/^[ \t]*[^#;\s]/m.test(text);
  return isTemplate || VARIABLES.test(text) ? "variables" : "yaml";
}

/** @throws an error for which `isSettingsError` is true. */
export function settingsOfFlags(words: readonly string[], reader: SettingsReader): MemberSettings {
  return effective(fromFlags(words, reader), reader);
}

/** @throws an error for which `isSettingsError` is true. */
export function settingsOfText(text: string, reader: SettingsReader): MemberSettings {
  switch (settingsFormat(text)) {
    case "pod":
      return fromPod(parse(text)?.spec, reader);
    case "variables":
      return effective(
        withVariables(new SettingsDraft(), parseEnvironmentFile(text, "ETCD_")),
        reader,
      );
    case "yaml":
      return fromConfigFile(text);
  }
}

function fromConfigFile(text: string): MemberSettings {
  const draft = parseConfigFile(text);
  draft.settle();
  return { draft, isComplete: true, hostPath: (path) => path };
}

function effective(
  draft: SettingsDraft,
  reader: SettingsReader,
  hostPath: MemberSettings["hostPath"] = (path) => path,
): MemberSettings {
  const file = draft.settings["config-file"];
  if (file !== "") {
    const settings = fromConfigFile(reader.readText(hostPath(file) ?? file));
    applyOwnSettings(settings.draft, draft, {});
    return { ...settings, hostPath };
  }
  draft.settle();
  return { draft, isComplete: false, hostPath };
}

function withVariables(draft: SettingsDraft, variables: NodeJS.Dict<string>): SettingsDraft {
  const { error } = applyEnvironment(draft, variables);
  if (error !== null) throw new ValueError(error);
  return draft;
}

type Fields = { readonly [name: string]: unknown };

const objectsOf = (value: unknown): Fields[] =>
  [value].flat().filter((item): item is Fields => typeof item === "object" && item !== null);

function fromPod(spec: Fields | undefined, reader: SettingsReader): MemberSettings {
  const containers = objectsOf(spec?.["containers"]);
  const { command, args, env, volumeMounts } =
    containers.find(({ name }) => name === "etcd") ?? containers[0] ?? {};
  const words = [command ?? [], args ?? []].flat().map(String);
  const draft = fromFlags(words[0]?.startsWith("-") ? words : words.slice(1), reader);
  const literals = objectsOf(env).filter(
    ({ value }) => typeof value === "string" && !value.includes("$("),
  );
  const variables = Object.fromEntries(literals.map(({ name, value }) => [name, value]));
  // An unresolved WAL directory must not be mistaken for the default one.
  const wal = objectsOf(env).find(({ name }) => name === "ETCD_WAL_DIR");
  if (wal?.["value"] || wal?.["valueFrom"]) variables.ETCD_WAL_DIR ??= "$(ETCD_WAL_DIR)";
  withVariables(draft, variables);
  return effective(draft, reader, (path) =>
    mountedFrom(path, objectsOf(volumeMounts), objectsOf(spec?.["volumes"])),
  );
}

/** Maps a path through the innermost mount that contains it. */
function mountedFrom(path: string, mounts: Fields[], volumes: Fields[]): string | null {
  const directoryOf = ({ mountPath }: Fields) => posix.join(String(mountPath), "/");
  const [mount] = mounts
    .filter((one) => posix.join(path, "/").startsWith(directoryOf(one)))
    .sort((a, b) => directoryOf(b).length - directoryOf(a).length);
  if (mount === undefined || "subPathExpr" in mount) return null;
  const volume = volumes.find(({ name }) => name === mount["name"]);
  const root = objectsOf(volume?.["hostPath"])[0]?.["path"];
  if (typeof root !== "string") return null;
  return posix.join(root, String(mount["subPath"] ?? ""), posix.relative(directoryOf(mount), path));
}

/** Skips the flags that the core does not define. They belong to features, or are typos. */
function fromFlags(words: readonly string[], reader: SettingsReader): SettingsDraft {
  let isKnown = true;
  const known = words.filter((word) => {
    const name = /^--?([a-z][^=]*)/.exec(word)?.[1];
    if (name === undefined) return isKnown;
    isKnown = SettingsDraft.kindOf(name) !== null;
    if (!isKnown) reader.onUnknownFlag?.(name);
    return isKnown;
  });
  const parsed = parseArguments(known);
  if (parsed.outcome !== "parsed") {
    throw new ValueError(parsed.outcome === "error" ? parsed.message : "--help is not a setting");
  }
  const [stray] = parsed.words;
  if (stray !== undefined) throw new ValueError(`${quoteText(stray)} is not a valid flag`);
  return parsed.draft;
}
