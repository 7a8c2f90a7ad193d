/** The --help output: a short usage message for stderr and the list of all flags for stdout. */

import { featureGates } from "../config/feature-gates.ts";
import type { FlagKind } from "../config/flag-kinds.ts";
import { environmentName, type FlagSpec, type FlagTable, serverFlags } from "../config/flags.ts";
import { formatDurationMs } from "../config/go-values.ts";
import { joinUrls, type ServerUrl } from "../config/server-url.ts";

export const usageText = `Usage:

  etcd [flags]
    Start a member.

  etcd --version
    Print the version.

  etcd -h | --help
    Print all flags.

  etcd --config-file
    Path to a configuration file. If set, only Kvorum's own flags and variables also apply.

  etcd gateway
    Run the TCP gateway that forwards to a cluster.

  etcd grpc-proxy
    Run the gRPC proxy.
`;

export function flagsText(extensionFlags: FlagTable = {}): string {
  let text = "";
  for (const [group, flags] of flagsByGroup(extensionFlags)) {
    const lines = flags.map(
      ({ name, defaultValue, meaning, variable }) =>
        `  --${name} '${defaultValue}'\n    ${meaning} [${variable}]\n`,
    );
    text += `${group}:\n${lines.join("")}\n`;
  }
  const gates = Object.entries(featureGates).map(
    ([name, { stage, enabled, help }]) => `  ${name}=${enabled} (${stage})\n    ${help}\n`,
  );
  return `${text}Feature gates:\n${gates.join("")}\n`;
}

export interface FlagDescription {
  readonly name: string;
  readonly defaultValue: string;
  readonly meaning: string;
  /** The environment variable that sets the flag. */
  readonly variable: string;
}

export function flagsByGroup(
  extensionFlags: FlagTable = {},
): ReadonlyMap<string, readonly FlagDescription[]> {
  const groups = new Map<string, FlagDescription[]>();
  for (const [name, spec] of Object.entries<FlagSpec>({ ...serverFlags, ...extensionFlags })) {
    if (spec.isHidden === true) continue;
    const { group, kind, initial, help, deprecated } = spec;
    const description = {
      name,
      defaultValue: defaultText(kind, initial),
      meaning: deprecated === null ? help : `${help} (deprecated)`,
      variable: environmentName(name),
    };
    groups.set(group, [...(groups.get(group) ?? []), description]);
  }
  return groups;
}

function defaultText(kind: FlagKind, initial: unknown): string {
  switch (kind) {
    case "duration":
      return formatDurationMs(initial as number);
    case "urls":
    case "optionalUrls":
      return joinUrls(initial as readonly ServerUrl[]);
    case "origins":
    case "list":
    case "repeated":
    case "set":
    case "deprecation":
      return (initial as readonly string[]).join(",");
    case "gates":
      return "";
    default:
      return String(initial);
  }
}
