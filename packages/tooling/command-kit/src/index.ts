/**
 * Code shared by etcdctl, etcdutl and kvorum: command-line parsing, and formatting of results, help
 * and errors.
 */

export { formatSize } from "@kvorum/base";
export { exitProcess, failOnEarlyDrain } from "@kvorum/base/exit-process";
export type { Command, CommandCall, Run } from "./command.ts";
export { findCommand } from "./command-lookup.ts";
export { type LogFields, writeLog } from "./console-log.ts";
export { count } from "./count.ts";
export { dispatch, type Tool } from "./dispatch.ts";
export { errnoText } from "./errno-text.ts";
export {
  badArguments,
  badFeature,
  CommandError,
  callFailed,
  ExitCode,
  invalidInput,
  parseOrFail,
} from "./exit.ts";
export { bool, duration, int, list, text, uint } from "./flag-kinds.ts";
export { clampToCounter, FlagError, FlagSet, type FlagSpec } from "./flags.ts";
export { commandHelp, helpText, optionsText, pathName, usageText } from "./help.ts";
export { helpFlag } from "./help-flag.ts";
export { type LogEntry, logLine } from "./json-log.ts";
export {
  type JsonOptions,
  jsonBytes,
  jsonMembers,
  jsonMessage,
  jsonString,
  writeJson,
} from "./json-text.ts";
export {
  messageRendering,
  OUTPUT_FORMATS,
  type OutputFormat,
  type Rendering,
  render,
  selectedFormat,
} from "./output.ts";
export type { Output } from "./output-buffer.ts";
export { arity, surplusProblem } from "./positionals.ts";
export { ProcessTerminal, processArguments } from "./process-terminal.ts";
export { Progress } from "./progress.ts";
export { requireArguments, requireFlags } from "./requirements.ts";
export {
  completionCommands,
  ETCD_VERSION,
  helpCommand,
  versionCommand,
} from "./standard-commands.ts";
export { displayWidth, tableText } from "./table.ts";
export type { ChildResult, Terminal } from "./terminal.ts";
export { unsupportedCommand } from "./unsupported-command.ts";
