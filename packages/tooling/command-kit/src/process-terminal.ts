/**
 * The Terminal implementation for a real process. Writes go synchronously to the file descriptors,
 * so the process can exit at any time. A broken pipe exits the process as SIGPIPE would.
 */

import { fstatSync, readFileSync, readSync, writeSync } from "node:fs";
import { isatty } from "node:tty";
import { bytesToText, LineReader, ValueError } from "@kvorum/base";
import { exitProcess } from "@kvorum/base/exit-process";
import { CommandError, ExitCode } from "./exit.ts";
import { HiddenInput } from "./hidden-input.ts";
import type { ChildResult, Terminal } from "./terminal.ts";

const READ_CHUNK_BYTES = 4096;
/** A single write must be smaller than 2 GiB. */
const MAX_WRITE_BYTES = 1 << 30;
const SIGPIPE_EXIT_CODE = 141;

/**
 * Blocks this thread briefly while a non-blocking descriptor is not ready for reading or writing.
 */
function waitForDescriptor(): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2);
}

function isErrno(error: unknown, code: string): boolean {
  return error instanceof Error && (error as NodeJS.ErrnoException).code === code;
}

function writeAll(descriptor: number, data: string | Uint8Array): void {
  let bytes = typeof data === "string" ? Buffer.from(data) : data;
  while (bytes.length > 0) {
    try {
      bytes = bytes.subarray(writeSync(descriptor, bytes.subarray(0, MAX_WRITE_BYTES)));
    } catch (error) {
      if (isErrno(error, "EAGAIN")) waitForDescriptor();
      else if (isErrno(error, "EPIPE")) exitProcess(SIGPIPE_EXIT_CODE);
      else throw streamFailure(descriptor === 1 ? "stdout" : "stderr", error);
    }
  }
}

/** Wraps an I/O error that the user must fix, such as a full disk. */
function streamFailure(stream: string, error: unknown): CommandError {
  return new CommandError(ExitCode.IO, `${stream}: ${(error as Error).message}`, error);
}

/** Reads up to `length` bytes from stdin. Returns an empty array at EOF. */
function readChunk(length: number): Uint8Array {
  const chunk = new Uint8Array(length);
  for (;;) {
    try {
      return chunk.subarray(0, readSync(0, chunk, 0, length, null));
    } catch (error) {
      if (isErrno(error, "EAGAIN")) waitForDescriptor();
      else if (isErrno(error, "EOF")) return chunk.subarray(0, 0);
      else throw streamFailure("stdin", error);
    }
  }
}

/**
 * Returns the process arguments with invalid UTF-8 preserved. Node.js decodes arguments lossily, so
 * if any argument contains a replacement character, the original bytes are read from the kernel.
 */
export function processArguments(): string[] {
  const decoded = process.argv.slice(2);
  if (!decoded.some((argument) => argument.includes("\ufffd"))) return decoded;
  // On Windows, any user can create \proc.
  if (process.platform === "win32") return decoded;
  let raw: Uint8Array;
  try {
    raw = readFileSync("/proc/self/cmdline");
  } catch {
    return decoded; // Without /proc, the original bytes cannot be recovered.
  }
  const all: string[] = [];
  for (let start = 0; start < raw.length;) {
    const end = raw.indexOf(0, start);
    all.push(bytesToText(raw.subarray(start, end < 0 ? raw.length : end)));
    start = (end < 0 ? raw.length : end) + 1;
  }
  return all.slice(all.length - decoded.length);
}

function nextLine(lines: LineReader): string | null {
  try {
    const line = lines.next();
    return line && bytesToText(line);
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
    throw new CommandError(ExitCode.Error, `cannot read standard input, because ${error.message}`);
  }
}

export class ProcessTerminal implements Terminal {
  readonly env = process.env;
  readonly envNames: readonly string[] = Object.keys(process.env);
  readonly #lines = new LineReader();
  /** Whether stdin has reached EOF. */
  #hasEnded = false;
  #hiddenInput: HiddenInput | null = null;
  #isInteractive: boolean | null = null;

  /** Computed lazily, so that most commands do not load `node:tty`. */
  get isInteractive(): boolean {
    this.#isInteractive ??= isatty(2) && process.env["TERM"] !== "dumb";
    return this.#isInteractive;
  }

  get isOutputInteractive(): boolean {
    return isatty(1) && process.env["TERM"] !== "dumb";
  }

  writeOut(data: string | Uint8Array): void {
    writeAll(1, data);
  }

  writeError(text: string): void {
    try {
      writeAll(2, text);
    } catch (error) {
      // A failed write to stderr cannot be reported anywhere, so continue.
      if (!(error instanceof CommandError)) throw error;
    }
  }

  readInput(maxBytes = Infinity): Uint8Array {
    // A piped password may have been read together with the start of this input.
    const parts = [this.#lines.drain()];
    for (let bytes = parts[0]!.length; bytes <= maxBytes;) {
      const chunk = readChunk(1 << 16);
      if (chunk.length === 0) break;
      // Copy the chunk, so that a short read does not retain the whole buffer.
      parts.push(chunk.slice());
      bytes += chunk.length;
    }
    return Buffer.concat(parts);
  }

  readLine(): string | null {
    for (;;) {
      const line = nextLine(this.#lines);
      if (line !== null) return line;
      if (this.#hasEnded) return null;
      const chunk = readChunk(READ_CHUNK_BYTES);
      if (chunk.length > 0) this.#lines.push(chunk);
      else {
        this.#hasEnded = true;
        this.#lines.end();
      }
    }
  }

  async *inputLines(timeoutMs?: number): AsyncIterable<string> {
    const lines = this.#lines;
    const buffered = function* () {
      for (let line = nextLine(lines); line !== null; line = nextLine(lines)) yield line;
    };
    yield* buffered();
    if (this.#hasEnded) return;
    const { addAbortSignal } = await import("node:stream");
    const timeout = new AbortController();
    // If the process was suspended, the immediate lets it read the input that has arrived since.
    const timer =
      timeoutMs === undefined || fstatSync(0).isFile()
        ? undefined
        : setTimeout(() => setImmediate(() => timeout.abort()), timeoutMs);
    try {
      const stdin: AsyncIterable<Uint8Array> = addAbortSignal(timeout.signal, process.stdin);
      for await (const chunk of stdin) {
        lines.push(chunk);
        yield* buffered();
      }
    } catch (error) {
      if (timeout.signal.aborted) return;
      throw error;
    } finally {
      clearTimeout(timer);
    }
    this.#hasEnded = true;
    lines.end();
    yield* buffered();
  }

  async readSecret(prompt: string, promptsOnStderr = false): Promise<string | null> {
    const write = (text: string) => (promptsOnStderr ? this.writeError(text) : this.writeOut(text));
    const showPrompt = () => write(prompt);
    let line: string | null;
    if (process.stdin.isTTY) {
      this.#hiddenInput ??= new HiddenInput(process.stdin);
      line = await this.#hiddenInput.readLine(showPrompt);
    } else {
      showPrompt();
      line = this.readLine()?.replace(/\r$/, "") ?? null;
    }
    write("\n");
    return line;
  }

  sleep(milliseconds: number): Promise<void> {
    return new Promise((resolve) => {
      setTimeout(resolve, milliseconds);
    });
  }

  monotonicNs(): bigint {
    return process.hrtime.bigint();
  }

  wallMs(): number {
    return Date.now();
  }

  async runChild(
    command: readonly [string, ...string[]],
    env: { readonly [name: string]: string },
  ): Promise<ChildResult> {
    const { startCommand } = await import("./child/child-command.ts");
    return await startCommand(command, { env, stdin: "ignore" }).exited;
  }

  onHangup(callback: () => void): () => void {
    process.on("SIGHUP", callback);
    return () => process.off("SIGHUP", callback);
  }

  onQuit(callback: () => void): () => void {
    process.on("SIGQUIT", callback);
    return () => process.off("SIGQUIT", callback);
  }

  onInterrupt(callback: (signal: "SIGINT" | "SIGTERM") => void): () => void {
    const onInt = () => callback("SIGINT");
    const onTerm = () => callback("SIGTERM");
    process.on("SIGINT", onInt);
    process.on("SIGTERM", onTerm);
    return () => {
      process.off("SIGINT", onInt);
      process.off("SIGTERM", onTerm);
    };
  }
}
