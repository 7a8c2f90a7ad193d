/** Reads lines from a terminal without echoing them. */

import { bytesToText } from "@kvorum/base";

const END_OF_INPUT = 4;
const INTERRUPT = 3;
const NEWLINE = 10;
const RETURN = 13;
const ERASE: ReadonlySet<number> = new Set([8, 127]);

/** The subset of a TTY input stream that HiddenInput uses. */
export interface Keyboard {
  setRawMode(isRaw: boolean): unknown;
  resume(): unknown;
  pause(): unknown;
  on(event: "data", listener: (chunk: Uint8Array) => void): unknown;
  off(event: "data", listener: (chunk: Uint8Array) => void): unknown;
}

export class HiddenInput {
  readonly #keyboard: Keyboard;
  /** Buffered input that was typed or pasted together with the previous line. */
  #ahead: Uint8Array = new Uint8Array(0);

  constructor(keyboard: Keyboard) {
    this.#keyboard = keyboard;
  }

  /**
   * Reads one line. Resolves to null at end of input (Ctrl-D on an empty line).
   *
   * @param showPrompt - prints the prompt; called only after echo is off, because a script may respond
   *   immediately
   */
  readLine(showPrompt: () => void): Promise<string | null> {
    const keyboard = this.#keyboard;
    keyboard.setRawMode(true);
    showPrompt();
    return new Promise((resolve) => {
      const typed: number[] = [];
      const finish = (result: string | null, ahead: Uint8Array) => {
        this.#ahead = ahead;
        keyboard.off("data", take);
        keyboard.setRawMode(false);
        keyboard.pause();
        resolve(result);
      };
      const take = (chunk: Uint8Array) => {
        for (const [at, byte] of chunk.entries()) {
          const isEnd = byte === END_OF_INPUT;
          if (byte === NEWLINE || byte === RETURN || isEnd) {
            const line = isEnd && typed.length === 0 ? null : bytesToText(Uint8Array.from(typed));
            return finish(line, chunk.slice(at + 1));
          }
          if (byte === INTERRUPT) {
            keyboard.setRawMode(false);
            process.kill(process.pid, "SIGINT");
            return;
          }
          if (ERASE.has(byte)) {
            // Erase a whole UTF-8 character: its continuation bytes and its leading byte.
            while (typed.length > 0 && (typed.pop()! & 0xc0) === 0x80);
          } else typed.push(byte);
        }
      };
      keyboard.on("data", take);
      keyboard.resume();
      take(this.#ahead);
    });
  }
}
