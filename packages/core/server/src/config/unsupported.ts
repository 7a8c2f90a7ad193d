/**
 * The optional etcd features that Kvorum does not support yet. If such a feature is enabled,
 * startup fails with a message that names the flag, so nothing is silently ignored. When you
 * implement a feature, remove its entry.
 */

import type { Settings } from "./flags.ts";

interface Requested {
  readonly settings: Settings;
  /** The raw values of the legacy flags that were set, by name. */
  readonly older: ReadonlyMap<string, string>;
}

interface Unsupported {
  /** The part of the error message before "is not supported". */
  readonly subject: string;
  readonly isRequested: (requested: Requested) => boolean;
}

const entries: readonly Unsupported[] = [
  older("experimental-enable-v2v3", "storing v2 keys in the v3 store (--experimental-enable-v2v3)"),
  older("ca-file", "--ca-file (use --trusted-ca-file and --client-cert-auth)"),
  older("peer-ca-file", "--peer-ca-file (use --peer-trusted-ca-file and --peer-client-cert-auth)"),
  older("peers", "--peers (use --initial-cluster)"),
  older("peers-file", "--peers-file (use --initial-cluster)"),
];

function older(
  flag: string,
  subject: string,
  isInUse: (text: string) => boolean = (text) => text !== "",
): Unsupported {
  return {
    subject,
    isRequested: (requested) => {
      const text = requested.older.get(flag);
      return text !== undefined && isInUse(text);
    },
  };
}

/** Returns the reason why this build does not support the settings, or null. */
export function unsupportedRejection(
  settings: Settings,
  olderTexts: ReadonlyMap<string, string>,
): string | null {
  const requested = { settings, older: olderTexts };
  const found = entries.find((entry) => entry.isRequested(requested));
  return found === undefined ? null : `${found.subject} is not supported by this build`;
}
