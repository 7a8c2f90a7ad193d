/** The settings that all members share, and their values on one member. */

import { basename, dirname, isAbsolute, join } from "node:path";
import { type Inventory, type Member, metricsUrl } from "./inventory.ts";
import { INSTALL_DIR, STATE_DIR } from "./layout.ts";
import { bracketed } from "./names.ts";

/** By the key in the configuration file. A key in a section is written as `section.key`. */
export type Settings = Inventory["settings"];

/** Null omits the key, so that the member's own default applies. */
export type SettingValue = Settings[string];

export interface MemberLocation {
  /** The absolute path of the cluster's directory. */
  readonly directory: string;
  readonly inventory: Inventory;
  readonly member: Member;
}

/** Stands for the member's folder, as the member sees it. */
export const DIR = "{dir}";
export const LOCAL_ADDRESS_GATE = "SetMemberLocalAddr=true";

/** The keys that identify one member, or that apply to only one start. */
const MEMBER_KEYS =
  /^(name|data-dir|listen-(client|peer)-urls|advertise-client-urls|initial-(advertise-peer-urls|cluster(-state|-token)?)|root-password-file|force-new-cluster|config-file|version|join(-(replace|cacert|cert|key|user|password-file|delete-user|promote-after))?|(peer-|\w+-transport-security\.)?(client-)?(cert|key)-file)$/;
/** The paths that a member writes, and that two members therefore cannot share. */
const OUTPUT_KEYS = new Set(["audit-log-path", "log-outputs", "wal-dir", "backup-work-dir"]);
const STREAMS = new Set(["", "-", "default", "stderr", "stdout", "systemd/journal"]);

export const isMemberKey = (key: string): boolean => MEMBER_KEYS.test(key);

export function homeOf({ directory, inventory, member }: MemberLocation): string {
  return inventory.isLocal ? join(directory, member.name) : INSTALL_DIR;
}

/** Returns the settings that the operator chose. They override `defaultSettings`. */
export function chosenSettings({ settings, backupUrl }: Inventory): Settings {
  return backupUrl === "" ? settings : { ...settings, "backup-url": backupUrl };
}

export function withChosenSettings(inventory: Inventory, chosen: Settings): Inventory {
  const { "backup-url": backupUrl, ...settings } = chosen;
  return { ...inventory, settings, backupUrl: String(backupUrl ?? "") };
}

/** Returns what init writes unless the operator chose otherwise, in groups with their comments. */
export function defaultSections({ inventory, member }: MemberLocation): [string, Settings][] {
  const gateway: [string, Settings] = [
    "The JSON gateway identifies a user by the certificate, as the other APIs do.",
    { "grpc-gateway-cert-auth": true },
  ];
  return [
    [
      "Serves /metrics and /health without a certificate, and no keys.",
      { "listen-metrics-urls": metricsUrl(member) },
    ],
    inventory.isForKubernetes
      ? [
          "The Kubernetes API server compacts the history, but never defragments.",
          { "auto-defrag": true, "enable-v2": false },
        ]
      : [
          "Discards old revisions, and returns the free space to the file system.",
          {
            "auto-compaction-mode": "periodic",
            "auto-compaction-retention": "8h",
            "auto-defrag": true,
          },
        ],
    ["Clients stay logged in through restarts and failovers.", { "auth-token-sharing": true }],
    ["The console and the plain HTTP API.", { "enable-plain-api": true }],
    ...(inventory.hasGatewayCertAuth === true ? [gateway] : []),
  ];
}

function defaultSettings(location: MemberLocation): Settings {
  const home = homeOf(location);
  return Object.assign(
    {
      "client-transport-security.trusted-ca-file": join(home, "ca.crt"),
      "client-transport-security.client-cert-auth": true,
      "peer-transport-security.trusted-ca-file": join(home, "peer-ca.crt"),
      "peer-transport-security.client-cert-auth": true,
    },
    ...defaultSections(location).map(([, settings]) => settings),
  );
}

/** Returns the values of all shared settings on one member. */
export function sharedSettings(location: MemberLocation): Settings {
  const chosen = Object.entries(chosenSettings(location.inventory));
  const values = chosen.map(([key, value]) => [key, valueOn(location, key, value)]);
  return { ...defaultSettings(location), ...Object.fromEntries(values) };
}

/** Expands the placeholders, and keeps the ports and files of local members apart. */
export function valueOn(location: MemberLocation, key: string, value: SettingValue): SettingValue {
  const { inventory, member } = location;
  const home = homeOf(location);
  const portOffset = inventory.isLocal ? member.port - inventory.port : 0;
  const placeholders = { dir: home, name: member.name, address: bracketed(member.host) };
  const expand = (text: string) =>
    text.replace(/\{(dir|name|address)\}/g, (_, name: "dir") => placeholders[name]);
  const outputPath = (template: string) => {
    if (STREAMS.has(template) || template.startsWith("/dev/")) return template;
    const path = expand(template);
    if (!isAbsolute(path)) return join(inventory.isLocal ? home : STATE_DIR, path);
    const isDistinct = portOffset === 0 || /\{(dir|name)\}/.test(template);
    return isDistinct ? path : join(dirname(path), `${member.name}-${basename(path)}`);
  };
  return mapText(value, (text) => {
    if (key === "log-outputs") return text.split(",").map(outputPath).join();
    if (OUTPUT_KEYS.has(key)) return outputPath(text);
    if (!/^listen-.*-urls$/.test(key)) return expand(text);
    return expand(text).replace(/(?<=:)[1-9]\d*(?=,|$)/g, (port) => `${Number(port) + portOffset}`);
  });
}

export function mapText(value: SettingValue, change: (text: string) => string): SettingValue {
  if (typeof value === "string") return change(value);
  return Array.isArray(value) ? value.map((item) => change(String(item))) : value;
}

/** Ignores differences in notation, such as between `true` and `"true"`. */
export function isSameValue(a: SettingValue | undefined, b: SettingValue | undefined): boolean {
  return String(a ?? "") === String(b ?? "");
}

/** Returns the names of the files in a member's folder that the settings make the member read. */
export function inputFiles(settings: Settings): string[] {
  return Object.entries(settings)
    .filter(([key]) => !OUTPUT_KEYS.has(key))
    .flatMap(([, value]) => String(value).match(/(?<=(?:^|=)\{dir\}[/\\])[^,]+/g) ?? []);
}
