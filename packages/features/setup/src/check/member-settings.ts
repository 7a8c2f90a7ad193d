/** Reads a member's settings from any of the places in which operators keep them. */

import { existsSync, statSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { parseEnv } from "node:util";
import { decodeTextFile, quoteText, ValueError } from "@kvorum/base";
import { badArguments, invalidInput, parseOrFail } from "@kvorum/command-kit";
import {
  applyEnvironment,
  ConfigFileError,
  parseArguments,
  parseConfigFile,
  type ServerConfig,
  SettingsDraft,
  type TlsFiles,
  toServerConfig,
} from "@kvorum/server-core/settings";
import { parse, YAMLError } from "yaml";
import { CONFIG_FILE, INSTALL_DIR, INVENTORY_FILE } from "../cluster/layout.ts";
import { readBytes, readText } from "../files/pem-files.ts";

const POD = /^kind: Pod\b/m;
const MEMBER_POD = /etcd|kvorum|-(cert-file|config-file|(client|peer)-urls)\b/i;
const VARIABLES = /^\s*(export )?ETCD_\w+=/m;

type Note = (line: string) => void;

/** @param args - etcd's flags, or the path of one file or member's folder */
export function readMemberConfig(args: readonly string[], note: Note): ServerConfig {
  const path = args[0]!;
  const firstFlag = args.findIndex((word) => word.startsWith("-"));
  try {
    if (firstFlag >= 0) return toConfig(fromFlags(args.slice(firstFlag), note));
    if (args.length > 1) throw badArguments("check one member at a time");
    if (existsSync(join(path, INVENTORY_FILE))) {
      throw badArguments(`name the folder of one member in ${path}`);
    }
    const isFolder = statSync(path).isDirectory();
    const file = isFolder ? join(path, CONFIG_FILE) : path;
    if (isFolder && !existsSync(file)) throw unexpected(path, `has no ${CONFIG_FILE}`);
    const config = toConfig(fromText(settingsText(file), note));
    const folder = dirname(file);
    if (!isFolder && !existsSync(resolve(folder, "..", INVENTORY_FILE))) return config;
    const clientTls = beforeInstallation(config.clientTls, folder);
    return { ...config, clientTls, peerTls: beforeInstallation(config.peerTls, folder) };
  } catch (error) {
    const isInvalid =
      error instanceof ConfigFileError || error instanceof ValueError || error instanceof YAMLError;
    throw isInvalid ? invalidInput(`invalid configuration: ${error.message}`) : error;
  }
}

function unexpected(path: string, problem: string): Error {
  const folder = dirname(path);
  const example = existsSync(join(folder, CONFIG_FILE)) ? `, such as ${folder}` : "";
  return invalidInput(
    `${path} ${problem}; expected etcd's configuration file, a file of ETCD_* variables, a static pod manifest, etcd's flags after --, or a member's folder${example}`,
  );
}

/** Reads the file if it has any setting of a member, so that no parser reports on another kind. */
function settingsText(path: string): string {
  const bytes = readBytes(path);
  const isCertificate = bytes.includes("-----BEGIN ") || /\.(p12|pfx|der|cer|crt|key)$/.test(path);
  const reject = (problem: string) =>
    unexpected(
      path,
      isCertificate
        ? "is a certificate or key, which is checked with the settings that use it"
        : problem,
    );
  const text = parseOrFail(
    () => decodeTextFile(bytes),
    (reason) => reject(`is unreadable: ${reason}`),
  );
  // Keys such as `name` are common in other files, where they are usually nested.
  const keys = text.match(/^[a-z]+(?=\s*:)|(?<![\w-])[a-z]+(-[a-z]+)+(?=["']?\s*:)/gm) ?? [];
  const isSetting = (key: string) =>
    key.endsWith("-transport-security") || SettingsDraft.kindOf(key) !== null;
  const hasSettings = POD.test(text)
    ? MEMBER_POD.test(text)
    : VARIABLES.test(text) || keys.some(isSetting);
  if (hasSettings) return text;
  throw reject("has no settings of a member");
}

function toConfig(draft: SettingsDraft): ServerConfig {
  const file = draft.settings["config-file"];
  const effective = file === "" ? draft : parseConfigFile(readText(file));
  effective.settle();
  return toServerConfig(effective.settings);
}

function fromText(text: string, note: Note): SettingsDraft {
  if (POD.test(text)) {
    const container = parse(text)?.spec?.containers?.[0];
    const words = [container?.command ?? [], container?.args ?? []].flat().map(String);
    return fromFlags(words[0]?.startsWith("-") ? words : words.slice(1), note);
  }
  if (!VARIABLES.test(text)) return parseConfigFile(text);
  const draft = new SettingsDraft();
  const { error } = applyEnvironment(draft, { ...parseEnv(text) });
  if (error !== null) throw new ValueError(error);
  return draft;
}

/** Skips the flags that the core does not define. They belong to features, or are typos. */
function fromFlags(words: readonly string[], note: Note): SettingsDraft {
  let isKnown = true;
  const known = words.filter((word) => {
    const name = /^--?([a-z][^=]*)/.exec(word)?.[1];
    if (name === undefined) return isKnown;
    isKnown = SettingsDraft.kindOf(name) !== null;
    if (!isKnown) note(`Not checked: --${name}`);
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

/** Maps the paths that the files will have on the member's host to the member's folder. */
function beforeInstallation(files: TlsFiles, folder: string): TlsFiles {
  const move = (path: string) =>
    dirname(path) === INSTALL_DIR ? join(folder, basename(path)) : path;
  return {
    ...files,
    certFile: move(files.certFile),
    keyFile: move(files.keyFile),
    clientCertFile: move(files.clientCertFile),
    clientKeyFile: move(files.clientKeyFile),
    trustedCaFile: move(files.trustedCaFile),
    crlFile: move(files.crlFile),
  };
}
