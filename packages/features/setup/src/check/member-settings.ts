/** Reads a member's settings from any of the places in which operators keep them. */

import { existsSync, statSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { decodeTextFile } from "@kvorum/base";
import { badArguments, invalidInput, parseOrFail } from "@kvorum/command-kit";
import {
  isSettingsError,
  settingsFormat,
  settingsOfFlags,
  settingsOfText,
} from "@kvorum/feature-kit/member-settings";
import {
  type ServerConfig,
  SettingsDraft,
  type TlsFiles,
  toServerConfig,
} from "@kvorum/server/settings";
import { CONFIG_FILE, INSTALL_DIR, INVENTORY_FILE } from "../cluster/layout.ts";
import { readBytes, readText } from "../files/pem-files.ts";

const MEMBER_POD = /etcd|kvorum|-(cert-file|config-file|(client|peer)-urls)\b/i;

type Note = (line: string) => void;

/** @param args - etcd's flags, or the path of one file or member's folder */
export function readMemberConfig(args: readonly string[], note: Note): ServerConfig {
  const path = args[0]!;
  const firstFlag = args.findIndex((word) => word.startsWith("-"));
  const reader = { readText, onUnknownFlag: (name: string) => note(`Not checked: --${name}`) };
  try {
    if (firstFlag >= 0)
      return toServerConfig(settingsOfFlags(args.slice(firstFlag), reader).draft.settings);
    if (args.length > 1) throw badArguments("check one member at a time");
    if (existsSync(join(path, INVENTORY_FILE))) {
      throw badArguments(`name the folder of one member in ${path}`);
    }
    const isFolder = statSync(path).isDirectory();
    const file = isFolder ? join(path, CONFIG_FILE) : path;
    if (isFolder && !existsSync(file)) throw unexpected(path, `has no ${CONFIG_FILE}`);
    const config = toServerConfig(settingsOfText(settingsText(file), reader).draft.settings);
    const folder = dirname(file);
    if (!isFolder && !existsSync(resolve(folder, "..", INVENTORY_FILE))) return config;
    const clientTls = beforeInstallation(config.clientTls, folder);
    return { ...config, clientTls, peerTls: beforeInstallation(config.peerTls, folder) };
  } catch (error) {
    throw isSettingsError(error) ? invalidInput(`invalid configuration: ${error.message}`) : error;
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
  const format = settingsFormat(text);
  const hasSettings =
    format === "pod" ? MEMBER_POD.test(text) : format === "variables" || keys.some(isSetting);
  if (hasSettings) return text;
  throw reject("has no settings of a member");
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
