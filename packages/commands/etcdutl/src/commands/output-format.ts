import { badFeature, type FlagSet, type OutputFormat, selectedFormat } from "@kvorum/command-kit";

/**
 * Returns the output format that --write-out selects. No command supports protobuf output.
 * @throws CommandError if the format is unsupported. As in Go etcdutl, this happens before any work
 *   is done.
 */
export function outputFormat(flags: FlagSet): OutputFormat {
  const format = selectedFormat(flags);
  if (format === "protobuf") throw badFeature("protobuf not supported as output format");
  return format;
}
