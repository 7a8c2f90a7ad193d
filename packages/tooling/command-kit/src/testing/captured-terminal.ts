/** A test terminal that captures its output and has no input. */

import type { ChildResult, Terminal } from "../terminal.ts";

export class CapturedTerminal implements Terminal {
  readonly env: { readonly [name: string]: string | undefined } = {};
  readonly envNames: readonly string[] = [];
  stdout = "";
  stderr = "";
  #nowNs = 0n;

  writeOut(data: string | Uint8Array): void {
    this.stdout += typeof data === "string" ? data : new TextDecoder().decode(data);
  }

  writeError(text: string): void {
    this.stderr += text;
  }

  readInput(): Uint8Array {
    return new Uint8Array(0);
  }

  readLine(): string | null {
    return null;
  }

  async *inputLines(): AsyncIterable<string> {}

  readSecret(): Promise<string | null> {
    return Promise.resolve(null);
  }

  /** The fake clock advances only in `sleep`. */
  sleep(milliseconds: number): Promise<void> {
    this.#nowNs += BigInt(milliseconds) * 1_000_000n;
    return Promise.resolve();
  }

  monotonicNs(): bigint {
    return this.#nowNs;
  }

  wallMs(): number {
    return Date.UTC(2026, 10, 20, 9, 52, 24, 123);
  }

  runChild(): Promise<ChildResult> {
    return Promise.reject(new Error("etcdutl runs no other program"));
  }

  onHangup(): () => void {
    return () => {};
  }

  onQuit(): () => void {
    return () => {};
  }

  onInterrupt(): () => void {
    return () => {};
  }
}
