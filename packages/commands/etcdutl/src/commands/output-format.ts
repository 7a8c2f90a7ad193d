import { badFeature, type FlagSet, OUTPUT_FORMATS, type OutputFormat } from "@kvorum/command-kit";

/**
 * Returns the output format that --write-out selects. No command supports protobuf output.
 * @throws CommandError if the format is unsupported. As in Go etcdutl, this happens before any work
 *   is done.
 */
export function outputFormat(flags: FlagSet): OutputFormat {
  const name = flags.string("write-out");
  const format = OUTPUT_FORMATS.find((one) => one === name);
  if (format === undefined) throw badFeature("unsupported output format");
  if (format === "protobuf") throw badFeature("protobuf not supported as output format");
  return format;
}
