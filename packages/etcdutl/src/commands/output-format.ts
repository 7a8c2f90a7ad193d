import { badFeature, type FlagSet, OUTPUT_FORMATS, type OutputFormat } from "@kvorum/command-line";

/**
 * @throws CommandError for an unsupported format, before any work is done, as Go etcdutl does. No
 *   command has protobuf output.
 */
export function outputFormat(flags: FlagSet): OutputFormat {
  const name = flags.string("write-out");
  const format = OUTPUT_FORMATS.find((one) => one === name);
  if (format === undefined) throw badFeature("unsupported output format");
  if (format === "protobuf") throw badFeature("protobuf not supported as output format");
  return format;
}
