/**
 * Decides whether a member may start although it does not apply one of its settings. It may not if
 * the setting is Kvorum's own or a protection, and would have changed the result. Other settings
 * only cause a warning, because files and environments that work with Go etcd are full of them.
 */

import { isWithinEdits, ValueError } from "@kvorum/base";
import { ConfigFileError } from "./config-file-error.ts";
import { applyValue } from "./config-values.ts";
import { type IneffectiveSetting, SettingsDraft } from "./draft.ts";
import type { FlagName, SettingName } from "./flags.ts";

/** The server's flags that Go etcd lacks. The flags of extensions are Kvorum's own too. */
const ownFlags: ReadonlySet<string> = new Set<FlagName>([
  ...(["auth-recheck-watches", "auth-token-sharing", "grpc-gateway-cert-auth"] as const),
  ...(["catch-up-log-bytes", "fast-failover", "redirect-when-isolated", "nice"] as const),
  ...(["in-memory", "io-threads", "peer-dial-urls", "root-password-file"] as const),
]);

export function isOwnSetting(draft: SettingsDraft, name: string): boolean {
  return ownFlags.has(name) || Object.hasOwn(draft.extensionFlags, name);
}

/** The settings that restrict access. */
const protections: readonly SettingName[] = [
  ...(["cert-file", "key-file", "auto-tls", "client-cert-auth", "trusted-ca-file"] as const),
  ...(["client-crl-file", "client-cert-allowed-hostname", "client-cert-allowed-cn"] as const),
  ...(["peer-cert-file", "peer-key-file", "peer-auto-tls", "peer-client-cert-auth"] as const),
  ...(["peer-trusted-ca-file", "peer-crl-file", "peer-cert-allowed-hostname"] as const),
  ...(["peer-cert-allowed-cn", "cipher-suites", "tls-min-version", "host-whitelist"] as const),
  ...(["auth-token", "auth-token-ttl", "bcrypt-cost", "enable-v2"] as const),
];

/** For each protection, the settings that already provide it. */
const providedBy: { readonly [setting: string]: readonly SettingName[] } = {
  "cert-file": ["cert-file"],
  "key-file": ["key-file"],
  "auto-tls": ["cert-file"],
  "peer-cert-file": ["peer-cert-file"],
  "peer-key-file": ["peer-key-file"],
  "peer-auto-tls": ["peer-cert-file"],
  // A CA makes client certificates mandatory.
  "client-cert-auth": ["trusted-ca-file"],
  "peer-client-cert-auth": ["peer-trusted-ca-file"],
};

/**
 * Returns the reason why the member must not start, or null.
 * @param draft - the settings that are in effect
 * @param isFeatureOn - whether the feature of an extension flag would be enabled with `values`
 */
export function ineffectiveRejection(
  ineffective: readonly IneffectiveSetting[],
  draft: SettingsDraft,
  isFeatureOn: (flag: string, values: { readonly [name: string]: unknown }) => boolean,
): string | null {
  const defaults = new SettingsDraft(draft.extensionFlags);
  const isDefault = (name: string, value: unknown): boolean =>
    isEqual(value, settingOf(defaults, name));
  const matters = ({ setting, value, isUnusable }: IneffectiveSetting): boolean => {
    const isExtension = Object.hasOwn(draft.extensionFlags, setting);
    const isOwn = isOwnSetting(draft, setting);
    if (!isOwn && !protections.includes(setting as SettingName)) return false;
    if (isUnusable === true) return !isDefault(setting, settingOf(draft, setting));
    const intended = new SettingsDraft(draft.extensionFlags);
    try {
      if ("parsed" in value) intended.setValue(setting as SettingName, value.parsed as never);
      else if (value.written !== "") applyValue(intended, setting, value.written, setting);
      else return false;
    } catch (error) {
      if (!(error instanceof ConfigFileError || error instanceof ValueError)) throw error;
      return false; // The name belongs to other software, which has another kind of value.
    }
    const wanted = settingOf(intended, setting);
    if (isEqual(wanted, settingOf(draft, setting))) return false;
    if (isExtension) {
      const now = draft.extensionValues;
      return isFeatureOn(setting, now) || isFeatureOn(setting, { ...now, [setting]: wanted });
    }
    if (isOwn) return true;
    const isProvided = providedBy[setting]?.some(
      (name) => !isDefault(name, settingOf(draft, name)),
    );
    return isProvided !== true && !isDefault(setting, wanted);
  };
  const problems = ineffective.filter(matters).map(({ problem }) => problem);
  return problems.length === 0 ? null : problems.slice(0, MAX_REPORTED).join("; ");
}

const MAX_REPORTED = 10;

export function settingOf(draft: SettingsDraft, name: string): unknown {
  return Object.hasOwn(draft.extensionFlags, name)
    ? (draft.extensionValues[name] ?? draft.extensionFlags[name]!.initial)
    : draft.settings[name as SettingName];
}

const isEqual = (a: unknown, b: unknown): boolean => JSON.stringify(a) === JSON.stringify(b);

/** Ignores case, separators and the prefix of variables. */
const lettersOf = (name: string): string =>
  name
    .toLowerCase()
    .replace(/^etcd_/, "")
    .replace(/[-_. ]/g, "");

const sorted = (letters: string): string => [...letters].sort().join("");

/**
 * Returns a function that finds the name in `names` of which its argument is a misspelling, or null.
 * A short name tolerates fewer edits, because it resembles the keys of other software.
 */
export function misspellingsOf(names: readonly string[]): (written: string) => string | null {
  const candidates = names.map((name) => ({ name, letters: lettersOf(name) }));
  return (written) => {
    const given = lettersOf(written);
    const near = candidates.filter(({ letters }) => isWithinEdits(given, letters, 2));
    const found =
      near.find(({ letters }) => letters === given) ??
      near.find(({ letters }) => letters.length >= 6 && isWithinEdits(given, letters, 1)) ??
      near.find(({ letters }) => letters.length >= 14 || sorted(letters) === sorted(given));
    return found?.name ?? null;
  };
}
