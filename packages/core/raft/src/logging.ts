/**
 * The core's logger, and the formats that its log lines share. Lines that appear in upstream test
 * data have etcd's level and wording (docs/spec/raft-scripts.md 8). The wording of the other lines
 * is specific to Kvorum.
 */

import { quoteBytes } from "@kvorum/base";
import {
  type ConfChange,
  ConfChangeType,
  MessageType,
  type Snapshot,
  snapshotIndex,
  snapshotTerm,
} from "./messages.ts";
import { type Progress, renderProgress } from "./tracker/progress.ts";

/**
 * The levels are debug for normal operation, info for rare events worth keeping, warn for likely
 * problems, and error for misuse.
 */
export type LogLevel = "debug" | "info" | "warn" | "error";

/** Receives lines synchronously and in order. It must not call back into the core. */
export type RaftLogger = Readonly<Record<LogLevel, (line: string) => void>>;

export function createLogger(write: (level: LogLevel, line: string) => void): RaftLogger {
  return {
    debug: (line) => write("debug", line),
    info: (line) => write("info", line),
    warn: (line) => write("warn", line),
    error: (line) => write("error", line),
  };
}

export const SILENT: RaftLogger = createLogger(() => {});

export function hex(id: bigint): string {
  return id.toString(16);
}

export function snapshotPosition(snapshot: Snapshot): string {
  return `[index: ${snapshotIndex(snapshot)}, term: ${snapshotTerm(snapshot)}]`;
}

export function followerText(progress: Progress): string {
  return `${hex(progress.id)} [${renderProgress(progress)}]`;
}

const messageTypeNames = namesByNumber(MessageType);
const changeTypeNames = namesByNumber(ConfChangeType);

function namesByNumber(table: { readonly [name: string]: number }): string[] {
  const names: string[] = [];
  for (const [name, value] of Object.entries(table)) names[value] = name;
  return names;
}

/** Returns the name of a message type, such as `MsgApp`, or its number if the type has no name. */
export function messageTypeName(type: number): string {
  return messageTypeNames[type] ?? String(type);
}

/** Formats a change as etcd does, which first converts it to a ConfChangeV2. */
export function renderConfChange({ type, nodeId, context }: ConfChange): string {
  const change = `type:${changeTypeNames[type] ?? type} node_id:${nodeId}`;
  const text = `transition:ConfChangeTransitionAuto changes:{${change}}`;
  return context === null || context.length === 0 ? text : `${text} context:${quoteBytes(context)}`;
}
