/**
 * The member's logger. Writes one line per event in the format of etcd's logger (zap), so that
 * tools that collect or grep etcd's logs work unchanged. docs/spec/etcd-command.md 7.1.
 *
 * Keys are in zap's order: level, ts, logger (named loggers only), caller, msg, fields, stacktrace
 * (error and above). `ts` is local time with microseconds. Lines are written synchronously, and
 * output errors are never thrown to the caller. A call at a disabled level costs one comparison, so
 * check `isEnabled` before building expensive fields.
 *
 * Levels:
 * - debug: for developers; may be logged per request.
 * - info: milestones.
 * - warn: a problem that the member tolerates.
 * - error: a problem that needs an operator's attention.
 * - fatal: the last line before the process exits. The caller is responsible for exiting.
 */

import type { Clock } from "@kvorum/base";
import { encodeFields, type LogFields, type LogFormat, quote } from "./fields.ts";
import { LogSampler } from "./sampler.ts";
import type { LogSink } from "./sinks.ts";

const levels = ["debug", "info", "warn", "error", "panic", "fatal"] as const;

export type LogLevel = (typeof levels)[number];

const DEBUG = 0;
const INFO = 1;
const WARN = 2;
const ERROR = 3;
const FATAL = 5;

/**
 * Parses a --log-level value case-insensitively, as zap does. Returns null if the value is invalid.
 * An empty string means `info`. zap's `dpanic` level lies between `error` and `panic`. Nothing is
 * logged at `dpanic`, so it is treated as `panic`.
 */
export function parseLogLevel(word: string): LogLevel | null {
  const name = word.toLowerCase();
  if (name === "") return "info";
  if (name === "dpanic") return "panic";
  return (levels as readonly string[]).includes(name) ? (name as LogLevel) : null;
}

export interface LoggerOptions {
  readonly level: LogLevel;
  readonly format: LogFormat;
  /** Each sink receives every line, including the newline. */
  readonly sinks: readonly LogSink[];
  readonly clock: Clock;
  /**
   * Returns the offset in minutes east of UTC at the given time. Defaults to the system time zone.
   */
  readonly utcOffsetMinutes?: (wallMs: number) => number;
}

/**
 * State shared by a logger and those derived from it, so that a level change affects all of them.
 */
interface Core {
  threshold: number;
  readonly format: LogFormat;
  readonly sinks: readonly LogSink[];
  readonly clock: Clock;
  readonly utcOffsetMinutes: (wallMs: number) => number;
  readonly sampler: LogSampler;
}

export class Logger {
  readonly #core: Core;
  readonly #name: string;
  /** The logger's fields, already encoded. Empty if there are none. */
  readonly #fields: string;

  private constructor(core: Core, name: string, fields: string) {
    this.#core = core;
    this.#name = name;
    this.#fields = fields;
  }

  static create(options: LoggerOptions): Logger {
    const core: Core = {
      threshold: levels.indexOf(options.level),
      format: options.format,
      sinks: options.sinks,
      clock: options.clock,
      utcOffsetMinutes: options.utcOffsetMinutes ?? machineOffsetMinutes,
      sampler: new LogSampler(),
    };
    return new Logger(core, "", "");
  }

  /**
   * Returns a child logger that adds `fields` to each line. Later changes to the log level also
   * apply to the child.
   */
  with(fields: LogFields): Logger {
    const comma = this.#core.format === "json" ? "," : ", ";
    return new Logger(this.#core, this.#name, join(this.#fields, comma, fields, this.#core.format));
  }

  /** Returns a child logger whose lines include `name`, such as `raft`. */
  named(name: string): Logger {
    return new Logger(this.#core, this.#name === "" ? name : `${this.#name}.${name}`, this.#fields);
  }

  get level(): LogLevel {
    return levels[this.#core.threshold]!;
  }

  /** Immediately changes the level of all loggers that share this logger's root. */
  set level(level: LogLevel) {
    this.#core.threshold = levels.indexOf(level);
  }

  isEnabled(level: LogLevel): boolean {
    return levels.indexOf(level) >= this.#core.threshold;
  }

  debug(message: string, fields?: LogFields): void {
    if (this.#core.threshold <= DEBUG) this.#write(DEBUG, message, fields, this.debug);
  }

  info(message: string, fields?: LogFields): void {
    if (this.#core.threshold <= INFO) this.#write(INFO, message, fields, this.info);
  }

  warn(message: string, fields?: LogFields): void {
    if (this.#core.threshold <= WARN) this.#write(WARN, message, fields, this.warn);
  }

  error(message: string, fields?: LogFields): void {
    if (this.#core.threshold <= ERROR) this.#write(ERROR, message, fields, this.error);
  }

  /** Calls `fields` only if the line passes the level and the sampler. */
  lazily(level: "debug" | "warn", message: string, fields: () => LogFields): void {
    if (this.isEnabled(level)) this.#write(levels.indexOf(level), message, fields, this.lazily);
  }

  /** Logs the final line, then waits a bounded time for the outputs to flush. */
  fatal(message: string, fields?: LogFields): void {
    this.#write(FATAL, message, fields, this.fatal);
    this.flush();
  }

  /** Waits a bounded time for buffered lines to be written. Call it before the process exits. */
  flush(): void {
    for (const sink of this.#core.sinks) sink.flush();
  }

  #write(
    level: number,
    message: string,
    lazyFields: LogFields | (() => LogFields) | undefined,
    calledAs: (...parameters: never[]) => void,
  ): void {
    const core = this.#core;
    const wallMs = core.clock.wallMs();
    if (level !== FATAL && !core.sampler.admits(level, message, wallMs)) return;
    const fields = typeof lazyFields === "function" ? lazyFields() : lazyFields;
    const time = formatTime(wallMs, core.utcOffsetMinutes(wallMs));
    const stack = captureStack(calledAs, level >= ERROR ? STACK_FRAMES : 1);
    const caller = callerOf(stack);
    const line =
      core.format === "json"
        ? this.#jsonLine(level, time, caller, message, fields, stack)
        : this.#consoleLine(level, time, caller, message, fields, stack);
    for (const sink of core.sinks) sink.write(line);
  }

  #jsonLine(
    level: number,
    time: string,
    caller: string,
    message: string,
    fields: LogFields | undefined,
    stack: string,
  ): string {
    let line = `{"level":"${levels[level]!}","ts":"${time}"`;
    if (this.#name !== "") line += `,"logger":${quote(this.#name)}`;
    line += `,"caller":${quote(caller)},"msg":${quote(message)}`;
    const encoded = fields === undefined ? this.#fields : join(this.#fields, ",", fields, "json");
    if (encoded !== "") line += `,${encoded}`;
    if (level >= ERROR) line += `,"stacktrace":${quote(stack)}`;
    return `${line}}\n`;
  }

  #consoleLine(
    level: number,
    time: string,
    caller: string,
    message: string,
    fields: LogFields | undefined,
    stack: string,
  ): string {
    let line = `${time}\t${levels[level]!}`;
    if (this.#name !== "") line += `\t${this.#name}`;
    line += `\t${caller}\t${message}`;
    const encoded =
      fields === undefined ? this.#fields : join(this.#fields, ", ", fields, "console");
    if (encoded !== "") line += `\t{${encoded}}`;
    if (level >= ERROR) line += `\n${stack}`;
    return `${line}\n`;
  }
}

/** Maximum number of frames in the stacktrace field. */
const STACK_FRAMES = 16;

function join(before: string, comma: string, fields: LogFields, format: LogFormat): string {
  const encoded = encodeFields(fields, format);
  return before === "" ? encoded : encoded === "" ? before : `${before}${comma}${encoded}`;
}

/** Returns the stack frames above `calledAs`, one per line. */
function captureStack(calledAs: (...parameters: never[]) => unknown, framesCount: number): string {
  const before = Error.stackTraceLimit;
  Error.stackTraceLimit = framesCount;
  const holder = { stack: "" };
  Error.captureStackTrace(holder, calledAs);
  Error.stackTraceLimit = before;
  const start = holder.stack.indexOf("\n");
  return start < 0 ? "" : holder.stack.slice(start + 1).replaceAll(/^ +at /gm, "");
}

/**
 * Returns `directory/file:line` for the first frame, as zap prints it. Frames from bundles have no
 * column.
 */
function callerOf(stack: string): string {
  const match = /([^/\\(]+[/\\][^/\\:]+):(\d+)(?::\d+)?\)?$/m.exec(stack);
  return match === null ? "undefined" : `${match[1]!}:${match[2]!}`;
}

function machineOffsetMinutes(wallMs: number): number {
  return -new Date(wallMs).getTimezoneOffset();
}

/**
 * Formats a timestamp such as `2026-11-20T09:23:23.087950Z`. Outside UTC, the Z is replaced by an
 * offset without a colon, such as `+0200`.
 */
export function formatTime(wallMs: number, utcOffsetMinutes: number): string {
  const wholeMs = Math.floor(wallMs);
  // A double holds a current timestamp with a resolution of about 0.25 microseconds. Round to the
  // nearest microsecond, but never carry into the next millisecond.
  const micros = Math.min(999, Math.round((wallMs - wholeMs) * 1000));
  const local = new Date(wholeMs + utcOffsetMinutes * 60_000).toISOString().slice(0, -1);
  return `${local}${String(micros).padStart(3, "0")}${formatOffset(utcOffsetMinutes)}`;
}

function formatOffset(minutes: number): string {
  if (minutes === 0) return "Z";
  const distance = Math.abs(minutes);
  const hours = String(Math.floor(distance / 60)).padStart(2, "0");
  return `${minutes < 0 ? "-" : "+"}${hours}${String(distance % 60).padStart(2, "0")}`;
}
