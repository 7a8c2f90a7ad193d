/** What a dialog provides to `pages/dialogs.integration.test.ts`. */

import type { Page } from "playwright-core";
import type { DialogId } from "../../ui/dialogs/ids.ts";
import type { ConsoleCluster } from "../console-cluster.ts";

export interface Context {
  readonly fixture: ConsoleCluster;
  readonly page: Page;
  /** A unique name for the keys, users and other objects of this run. */
  readonly name: string;
  /** Loads a page of the console, such as `keys?key=a`. */
  visit(path: string): Promise<void>;
  /** Clicks a button of the page, or of the dialog if one is open. */
  click(button: string): Promise<void>;
  /** Chooses an item in the menu "Actions for SUBJECT". */
  choose(subject: string, item: string): Promise<void>;
  /** Types into a field of the dialog. */
  fill(label: string, text: string): Promise<void>;
  /** Restores the shared cluster after this run. */
  defer(cleanUp: () => Promise<unknown>): void;
}

export interface Opened {
  /**
   * - `write`, the default: the submit button changes the cluster.
   * - `read`: the submit button only reads, like a download.
   * - `view`: the dialog shows stored state, and has no submit button.
   * - `local`: the dialog shows no stored state, and sends no write.
   */
  readonly kind?: "write" | "read" | "view" | "local";
  /**
   * Changes the state as another client would, so that the dialog's write must be rejected. Returns
   * text that the dialog must then show. Required for the kinds `write` and `view`.
   */
  change?(): Promise<string | RegExp>;
}

/**
 * Creates the state, opens the dialog, and fills it in so that it can be submitted. The test calls
 * this more than once.
 */
export type Scenario = (context: Context) => Promise<Opened>;

export type Scenarios = { readonly [id in DialogId]?: Scenario };

/** Calls a method of the JSON gateway as another client. */
export const rpc = <Result>({ fixture }: Context, method: string, body: object) =>
  fixture.api<Result>("POST", `rpc/${method}`, body);
