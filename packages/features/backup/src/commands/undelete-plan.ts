/** Plans an undelete, writes the plan and prints both. */

import { bytesToText } from "@kvorum/base";
import { count, ExitCode } from "@kvorum/command-kit";
import type { PastReader, Session } from "@kvorum/feature-kit/command";
import type { Client } from "@kvorum/transport";
import {
  type Action,
  compareKeys,
  type Selection,
  type Step,
  writeSteps,
} from "./undelete-keys.ts";

/** The text output lists at most this many keys per action. The JSON output lists all keys. */
const LISTED_KEYS = 50;

const LABELS = {
  create: "create",
  revert: "revert",
  changed: "skip: has another value (see --overwrite)",
  leased: "skip: has a lease",
} as const;

export interface Past {
  readonly description: string;
  /** A limit of the source, which the plan states. */
  readonly caveat?: string;
  readonly revision: number;
  readonly read: PastReader;
}

interface Plan {
  readonly json: object;
  /** The cluster's revision when the comparison started. */
  readonly revision: number;
  /** The keys that remain to be written. */
  readonly pending: Set<string>;
  readonly reverted: ReadonlySet<string>;
}

export class Undelete {
  readonly #session: Session;
  readonly #client: Client;
  readonly #selection: Selection;
  readonly #conflicts: string[] = [];
  #plan: Plan | null = null;
  #written = 0;

  constructor(session: Session, client: Client, selection: Selection) {
    this.#session = session;
    this.#client = client;
    this.#selection = selection;
  }

  /**
   * Returns the exit code. If `past` fails, a call with another source of the same state continues
   * the same plan.
   */
  async run(past: Past): Promise<number> {
    this.#plan ??= await this.#printPlan(past);
    if (this.#plan !== null) await this.#write(past, this.#plan);
    return this.#conflicts.length === 0 ? ExitCode.Success : ExitCode.Error;
  }

  /** Reports the writes, if they have started. It is also valid after a failure. */
  printOutcome(): void {
    if (this.#plan === null) return;
    const [written, conflicts] = [this.#written, this.#conflicts];
    this.#session.print({ ...this.#plan.json, written, conflicts }, [
      `Wrote ${count(written, "key")}.`,
      ...conflicts.map(
        (key) => `Skipped ${key}, which another client changed after the plan was made.`,
      ),
    ]);
  }

  /** Returns null if nothing is to be written. */
  async #printPlan(past: Past): Promise<Plan | null> {
    const session = this.#session;
    const keys: Record<Action, string[]> = {
      create: [],
      revert: [],
      changed: [],
      leased: [],
      unchanged: [],
    };
    let plannedRevision = 0;
    for await (const { steps, revision } of compareKeys(this.#client, past.read, this.#selection)) {
      for (const { action, key } of steps) keys[action].push(bytesToText(key));
      plannedRevision ||= revision;
      session.progress.show(
        `comparing keys: ${Object.values(keys).reduce((sum, { length }) => sum + length, 0)}`,
      );
    }
    const { unchanged, ...listed } = keys;
    const planned = new Set([...keys.create, ...keys.revert]);
    const plan = {
      revision: past.revision,
      caveat: past.caveat,
      ...listed,
      unchanged: unchanged.length,
    };
    const blocks = planBlocks(past, keys);
    if (!session.flags.bool("apply") || planned.size === 0) {
      const advice =
        planned.size === 0
          ? "There is nothing to write."
          : "Nothing was written. Add --apply to carry out the plan.";
      session.print({ ...plan, written: 0, conflicts: [] }, [...blocks, advice]);
      return null;
    }
    if (session.format !== "json") session.print(null, blocks);
    return {
      json: plan,
      revision: plannedRevision,
      pending: planned,
      reverted: new Set(keys.revert),
    };
  }

  /** Reads the values again, so that the plan does not have to hold them. */
  async #write(past: Past, { revision, pending, reverted }: Plan): Promise<void> {
    const session = this.#session;
    // A key that was deleted after the plan was made has no mod revision to compare.
    const isStale = ({ key, modRevision }: Step): boolean =>
      modRevision === 0 ? reverted.has(bytesToText(key)) : modRevision > revision;
    session.progress.begin("writing keys", this.#written + pending.size);
    for await (const { steps } of compareKeys(this.#client, past.read, this.#selection)) {
      const due = steps.filter(
        ({ key, action }) => pending.delete(bytesToText(key)) && action !== "unchanged",
      );
      const current = due.filter((step) => !isStale(step));
      const rejected = await writeSteps(this.#client, current).catch((error: unknown) => {
        session.note(
          `The last batch of ${count(current.length, "key")} failed, and may be partly written.`,
        );
        throw error;
      });
      const failed = [...due.filter(isStale), ...rejected];
      this.#conflicts.push(...failed.map(({ key }) => bytesToText(key)));
      this.#written += due.length - failed.length;
      session.progress.at(this.#written);
    }
  }
}

function planBlocks(past: Past, keys: Record<Action, string[]>) {
  const rows = (Object.keys(LABELS) as (keyof typeof LABELS)[]).flatMap((action) => {
    const names = keys[action].slice(0, LISTED_KEYS);
    const hidden = keys[action].length - names.length;
    return [...names, ...(hidden > 0 ? [`(${hidden} more; -w json lists all)`] : [])].map(
      (name) => [LABELS[action], name],
    );
  });
  const { create, revert, changed, leased, unchanged } = keys;
  return [
    `Source: ${past.description}`,
    ...(past.caveat === undefined ? [] : [past.caveat]),
    ...(rows.length === 0 ? [] : [{ header: ["action", "key"], rows }]),
    `Plan: ${create.length} to create, ${revert.length} to revert, ${changed.length + leased.length} to skip, ${unchanged.length} unchanged.`,
  ];
}
