/** A configuration file that a feature reads again when it changes. */

import { readFile } from "node:fs/promises";
import { ValueError } from "@kvorum/base";
import { goErrorText } from "@kvorum/telemetry";

export class ReloadedFile<Content> {
  readonly #flag: string;
  readonly #path: string;
  readonly #parse: (bytes: Uint8Array) => Content;
  /** The bytes from the last read, or the error message if that read failed. */
  #seen: string | null = null;

  /** @param parse - throws ValueError if the file is invalid. */
  constructor(flag: string, path: string, parse: (bytes: Uint8Array) => Content) {
    this.#flag = flag;
    this.#path = path;
    this.#parse = parse;
  }

  /**
   * Returns the new content, or null if the file is unchanged. Compares the file's bytes, because
   * checking the modification time would miss quick edits and replaced symbolic links.
   * @throws ValueError if the file is invalid or unreadable. The error is thrown only once until
   *   the file's state changes.
   */
  async readIfChanged(): Promise<Content | null> {
    const bytes = await readFile(this.#path).catch(goErrorText);
    const seen = typeof bytes === "string" ? `\0${bytes}` : bytes.toString("latin1");
    if (seen === this.#seen) return null;
    this.#seen = seen;
    try {
      if (typeof bytes === "string") throw new ValueError(bytes);
      return this.#parse(bytes);
    } catch (error) {
      if (!(error instanceof ValueError)) throw error;
      throw new ValueError(`${this.#flag} ${this.#path}: ${error.message}`);
    }
  }
}
