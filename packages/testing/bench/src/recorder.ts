/** Collects the samples and failures of a run, so that one failure does not stop the other cases. */

import { messageOf } from "@kvorum/testkit";
import type { Figure } from "./scenarios/scenario.ts";

/** One round of one case on one server. */
export interface Trial {
  readonly case: string;
  readonly server: string;
  readonly round: number;
}

export interface Sample extends Trial {
  readonly figures: readonly Figure[];
}

export interface Failure {
  readonly case: string;
  /** Null if the failure affects every server. */
  readonly server: string | null;
  readonly message: string;
}

export interface Progress {
  samples: Sample[];
  failures: Failure[];
  /** The cases that have run to completion, with or without failures. */
  finished: string[];
}

export class Recorder {
  readonly progress: Progress;
  readonly #log: (line: string) => void;
  readonly #onChange: () => void;
  readonly #isOverdue: () => boolean;

  constructor(
    options: {
      readonly progress?: Progress;
      readonly log?: (line: string) => void;
      readonly onChange?: () => void;
      /** Once this returns true, the remaining cases fail without running. */
      readonly isOverdue?: () => boolean;
    } = {},
  ) {
    this.progress = options.progress ?? { samples: [], failures: [], finished: [] };
    this.#log = options.log ?? (() => {});
    this.#onChange = options.onChange ?? (() => {});
    this.#isOverdue = options.isOverdue ?? (() => false);
  }

  /** Removes earlier results of the cases, before they run again. */
  #discard(cases: readonly string[]): void {
    const { progress } = this;
    progress.samples = progress.samples.filter((one) => !cases.includes(one.case));
    progress.failures = progress.failures.filter((one) => !cases.includes(one.case));
    progress.finished = progress.finished.filter((name) => !cases.includes(name));
    this.#onChange();
  }

  /** Runs cases that share their members. If `work` throws, all of them fail. */
  async runCases(cases: readonly string[], work: () => Promise<void>): Promise<void> {
    const failAll = (error: unknown): void => {
      for (const name of cases) this.#fail({ case: name, server: null }, error);
    };
    this.#discard(cases);
    // An error in a socket's or thread's event handler would otherwise terminate the whole run.
    process.on("uncaughtException", failAll);
    try {
      this.#checkTime();
      await work();
    } catch (error) {
      failAll(error);
    } finally {
      process.off("uncaughtException", failAll);
    }
    this.progress.finished.push(...cases);
    this.#onChange();
  }

  /** Records the figures of `work` or its error. Skips it if the case has failed on this server. */
  async measure(trial: Trial, work: () => Promise<readonly Figure[]>): Promise<void> {
    const { samples, failures } = this.progress;
    if (failures.some((one) => one.case === trial.case && one.server === trial.server)) return;
    let figures: readonly Figure[];
    try {
      this.#checkTime();
      figures = await work();
      const invalid = figures.find(({ value }) => !Number.isFinite(value));
      if (invalid !== undefined) throw new Error(`${invalid.name} is ${invalid.value}`);
    } catch (error) {
      return this.#fail(trial, error);
    }
    if (figures.length === 0) return;
    samples.push({ ...trial, figures });
    this.#onChange();
    const text = figures.map(({ name, value, unit }) => `${name} ${value.toFixed(2)} ${unit}`);
    this.#log(`${trial.server} ${trial.case} round ${trial.round + 1}: ${text.join("; ")}`);
  }

  #checkTime(): void {
    if (this.#isOverdue()) throw new Error("the time limit was reached");
  }

  #fail({ case: name, server }: Omit<Failure, "message">, error: unknown): void {
    const failure = { case: name, server, message: messageOf(error) };
    this.progress.failures.push(failure);
    this.#onChange();
    this.#log(`${describeFailure(failure)}: ${failure.message}`);
  }
}

export function describeFailure(failure: Failure): string {
  return `FAILED: "${failure.case}"${failure.server === null ? "" : ` on ${failure.server}`}`;
}

/** Returns the cases that finished without a failure, except on `ignoredServer`. */
export function completeCases({ finished, failures }: Progress, ignoredServer?: string): string[] {
  return finished.filter((name) =>
    failures.every((one) => one.case !== name || one.server === ignoredServer),
  );
}
