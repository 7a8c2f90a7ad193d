/**
 * Legacy etcd flags that 3.7 has removed. They are accepted so that startup scripts written for any
 * release keep working. Most map to the current name and log one warning. If a flag's value enables
 * a feature that is unavailable, unsupported.ts rejects it. See docs/spec/etcd-command.md 2.5
 * (permanently ignored) and 3.
 */

import type { FeatureGate } from "./feature-gates.ts";
import type { FlagKind } from "./flag-kinds.ts";
import type { FlagName } from "./flags.ts";

export type OlderFlag =
  /** An alias of `flag`. `convert` translates the legacy value to the current syntax. */
  | { readonly means: "flag"; readonly flag: FlagName; readonly convert?: (text: string) => string }
  /** Sets a feature gate. */
  | { readonly means: "gate"; readonly gate: FeatureGate }
  /** A boolean that sets the log level to debug. */
  | { readonly means: "debug" }
  /** A boolean that is silently ignored. */
  | { readonly means: "nothing" }
  /** Ignored with a warning. */
  | { readonly means: "no longer"; readonly kind: FlagKind }
  /**
   * Kept as a string for the unsupported-settings check. `off` is the value that disables the
   * feature.
   */
  | { readonly means: "kept"; readonly kind: FlagKind; readonly off: string };

const renamedExperiments: readonly FlagName[] = [
  "corrupt-check-time",
  "compact-hash-check-time",
  "compaction-batch-limit",
  "compaction-sleep-interval",
  "watch-progress-notify-interval",
  "downgrade-check-time",
  "warning-apply-duration",
  "warning-unary-request-duration",
  "memory-mlock",
  "bootstrap-defrag-threshold-megabytes",
  "max-learners",
  "snapshot-catchup-entries",
  "peer-skip-client-san-verification",
  "enable-distributed-tracing",
  "distributed-tracing-address",
  "distributed-tracing-service-name",
  "distributed-tracing-instance-id",
  "distributed-tracing-sampling-rate",
  "backend-bbolt-freelist-type",
];

const gates: { readonly [flag: string]: FeatureGate } = {
  "experimental-initial-corrupt-check": "InitialCorruptCheck",
  "experimental-compact-hash-check-enabled": "CompactHashCheck",
  "experimental-enable-lease-checkpoint": "LeaseCheckpoint",
  "experimental-enable-lease-checkpoint-persist": "LeaseCheckpointPersist",
  "experimental-stop-grpc-service-on-defrag": "StopGRPCServiceOnDefrag",
  "experimental-txn-mode-write-with-shared-buffer": "TxnModeWriteWithSharedBuffer",
};

/** Obsolete flags that are always accepted as booleans and ignored. */
const ancient: readonly string[] = [
  "cluster-active-size",
  "cluster-remove-delay",
  "cluster-sync-interval",
  "config",
  "force",
  "max-result-buffer",
  "max-retry-attempts",
  "peer-heartbeat-interval",
  "peer-election-timeout",
  "retry-interval",
  "snapshot",
  "v",
  "vv",
  "test.coverprofile",
  "test.outputdir",
];

const asUrl = (address: string): string => `http://${address}`;

export const olderFlags: ReadonlyMap<string, OlderFlag> = new Map<string, OlderFlag>([
  ...ancient.map((name): [string, OlderFlag] => [name, { means: "nothing" }]),
  ...renamedExperiments.map((flag): [string, OlderFlag] => [
    `experimental-${flag}`,
    { means: "flag", flag },
  ]),
  ...Object.entries(gates).map(([name, gate]): [string, OlderFlag] => [
    name,
    { means: "gate", gate },
  ]),
  // etcd 3.5 and 3.6 use this spelling in the configuration file.
  ["experimental-snapshot-catch-up-entries", { means: "flag", flag: "snapshot-catchup-entries" }],
  ["debug", { means: "debug" }],
  ["log-output", { means: "flag", flag: "log-outputs" }],
  ["log-package-levels", { means: "no longer", kind: "text" }],
  ["next-cluster-version-compatible", { means: "no longer", kind: "boolean" }],
  ["experimental-v3demo", { means: "no longer", kind: "boolean" }],
  ["experimental-gRPC-addr", { means: "no longer", kind: "text" }],
  ["experimental-auto-compaction-retention", { means: "no longer", kind: "int" }],
  ["addr", { means: "flag", flag: "advertise-client-urls", convert: asUrl }],
  ["bind-addr", { means: "flag", flag: "listen-client-urls", convert: asUrl }],
  ["peer-addr", { means: "flag", flag: "initial-advertise-peer-urls", convert: asUrl }],
  ["peer-bind-addr", { means: "flag", flag: "listen-peer-urls", convert: asUrl }],
  ["experimental-enable-v2v3", { means: "kept", kind: "text", off: "" }],
  ["ca-file", { means: "kept", kind: "text", off: "" }],
  ["peer-ca-file", { means: "kept", kind: "text", off: "" }],
  ["peers", { means: "kept", kind: "text", off: "" }],
  ["peers-file", { means: "kept", kind: "text", off: "" }],
]);

/** Returns the flag kind that is used to parse a legacy flag's value. */
export function olderFlagKind(flag: OlderFlag, kindOf: (name: FlagName) => FlagKind): FlagKind {
  switch (flag.means) {
    case "flag":
      return flag.convert === undefined ? kindOf(flag.flag) : "text";
    case "gate":
    case "debug":
    case "nothing":
      return "boolean";
    case "no longer":
    case "kept":
      return flag.kind;
  }
}
