/** A temporary directory in which a test runs `kvorum init` and `kvorum cert` at any date. */

import assert from "node:assert/strict";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { ScriptedTerminal } from "@kvorum/command-kit/testing";
import { TemporaryDirectory } from "@kvorum/testkit";
import { runKvorum } from "@kvorum/testkit/features";
import type { Step } from "../commands/steps.ts";

export class Workspace implements Disposable {
  readonly #directory = TemporaryDirectory.create({ name: "setup" });
  /** The cluster's directory. Its name needs quoting in YAML and in a shell. */
  readonly out: string = this.outside(`it's #1 $HOME "é"`);
  /** The wall clock of the commands. */
  nowMs: number;

  constructor(nowMs: number = Date.UTC(2030, 0, 1)) {
    this.nowMs = nowMs;
  }

  path(name: string): string {
    return join(this.out, name);
  }

  outside(name: string): string {
    return join(this.#directory.path, name);
  }

  read(name: string): string {
    return readFileSync(this.path(name), "utf8");
  }

  /** Returns the contents of every file, by its absolute path. */
  snapshot(): Map<string, string> {
    const names = readdirSync(this.#directory.path, { recursive: true, encoding: "utf8" });
    const files = names.map((name) => this.outside(name)).filter((path) => statSync(path).isFile());
    return new Map(files.map((path) => [path, readFileSync(path, "latin1")]));
  }

  run(words: readonly string[], terminal = new ScriptedTerminal({})): ReturnType<typeof runKvorum> {
    terminal.wallMs = () => this.nowMs;
    return runKvorum(words, { terminal });
  }

  /** Runs a command that must succeed, and returns the steps that it prints. */
  async steps(...words: string[]): Promise<Step[]> {
    const { exit, stdout, stderr } = await this.run([...words, "-w", "json"]);
    assert.equal(exit, 0, stderr + stdout);
    return JSON.parse(stdout).steps;
  }

  init(...words: string[]): Promise<Step[]> {
    return this.steps("init", "--out", this.out, ...words);
  }

  cert(...words: string[]): Promise<Step[]> {
    return this.steps("cert", ...words, "--dir", this.out);
  }

  /** Returns the name and state of each key in `kvorum cert list`. */
  async states(): Promise<string[]> {
    const { stdout } = await this.run(["cert", "list", "--dir", this.out, "-w", "json"]);
    const { certificates }: { certificates: { name: string; state: string }[] } =
      JSON.parse(stdout);
    return certificates.map(({ name, state }) => `${name} ${state}`);
  }

  /** Asserts that a command fails with this message, and changes no file. */
  async rejects(words: readonly string[], message: RegExp): Promise<void> {
    const before = this.snapshot();
    const { exit, stderr } = await this.run(words);
    assert.match(stderr, message);
    assert.notEqual(exit, 0);
    assert.deepEqual(this.snapshot(), before);
  }

  [Symbol.dispose](): void {
    this.#directory.remove();
  }
}
