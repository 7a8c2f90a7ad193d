/** A test terminal with fixed input and environment that records all output. */

import { bytesToText, concatBytes, utf8ToBytes } from "@kvorum/base";
import type { ChildResult, Terminal } from "../terminal.ts";

export class ScriptedTerminal implements Terminal {
  readonly env: { readonly [name: string]: string | undefined };
  readonly envNames: readonly string[];
  isInteractive = false;
  isOutputInteractive = false;
  readonly slept: number[] = [];
  #input: Uint8Array;
  #out: Uint8Array[] = [];
  #error = "";
  #nowNs = 0n;
  readonly #onHangup = new Set<() => void>();
  readonly #onQuit = new Set<() => void>();
  readonly #onInterrupt = new Set<(signal: "SIGINT" | "SIGTERM") => void>();

  constructor(options: { input?: string; env?: { readonly [name: string]: string } } = {}) {
    this.#input = utf8ToBytes(options.input ?? "");
    this.env = options.env ?? {};
    this.envNames = Object.keys(this.env);
  }

  get stdout(): string {
    return new TextDecoder().decode(concatBytes(this.#out));
  }

  get stderr(): string {
    return this.#error;
  }

  writeOut(data: string | Uint8Array): void {
    this.#out.push(typeof data === "string" ? utf8ToBytes(data) : Uint8Array.from(data));
  }

  writeError(text: string): void {
    this.#error += text;
  }

  readInput(): Uint8Array {
    const all = this.#input;
    this.#input = new Uint8Array(0);
    return all;
  }

  readLine(): string | null {
    if (this.#input.length === 0) return null;
    const newline = this.#input.indexOf(10);
    const end = newline < 0 ? this.#input.length : newline;
    const line = bytesToText(this.#input.subarray(0, end));
    this.#input = this.#input.subarray(end + 1);
    return line;
  }

  async *inputLines(): AsyncIterable<string> {
    for (let line = this.readLine(); line !== null; line = this.readLine()) yield line;
  }

  readSecret(prompt: string, promptsOnStderr = false): Promise<string | null> {
    if (promptsOnStderr) this.writeError(`${prompt}\n`);
    else this.writeOut(`${prompt}\n`);
    return Promise.resolve(this.readLine());
  }

  sleep(milliseconds: number): Promise<void> {
    this.slept.push(milliseconds);
    return Promise.resolve();
  }

  monotonicNs(): bigint {
    this.#nowNs += 1_000_000n;
    return this.#nowNs;
  }

  wallMs(): number {
    return 0;
  }

  runChild(): Promise<ChildResult> {
    return Promise.resolve({ code: 0, signal: null, startError: null });
  }

  onHangup(callback: () => void): () => void {
    this.#onHangup.add(callback);
    return () => this.#onHangup.delete(callback);
  }

  /** Simulates SIGHUP. */
  hangUp(): void {
    for (const callback of this.#onHangup) callback();
  }

  onQuit(callback: () => void): () => void {
    this.#onQuit.add(callback);
    return () => this.#onQuit.delete(callback);
  }

  /** Simulates SIGQUIT. */
  quit(): void {
    for (const callback of this.#onQuit) callback();
  }

  onInterrupt(callback: (signal: "SIGINT" | "SIGTERM") => void): () => void {
    this.#onInterrupt.add(callback);
    return () => this.#onInterrupt.delete(callback);
  }

  /**
   * Simulates Ctrl-C. Returns false if there is no handler, in which case a real process would have
   * exited.
   */
  interrupt(): boolean {
    const callbacks = [...this.#onInterrupt];
    for (const callback of callbacks) callback("SIGINT");
    return callbacks.length > 0;
  }
}
