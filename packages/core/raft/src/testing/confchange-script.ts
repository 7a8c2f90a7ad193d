/** The interpreter for conf change scripts. docs/spec/raft-scripts.md 11. */

import {
  applyChange,
  ConfChangeError,
  type Membership,
  type NewMember,
} from "../confchange/changer.ts";
import { EMPTY_CONFIGURATION, renderConfiguration } from "../tracker/configuration.ts";
import { parseOperations } from "./operations.ts";
import { renderProgressMap } from "./render.ts";
import { type Directive, ScriptError } from "./script.ts";

/** The membership state of one script. Each script uses a separate instance. */
export class ConfChangeScript {
  #membership: Membership = { configuration: EMPTY_CONFIGURATION, members: [] };
  #lastIndex = 0;

  run(directive: Directive): string {
    try {
      this.#membership = this.#change(directive);
    } catch (error) {
      if (!(error instanceof ConfChangeError || error instanceof ScriptError)) throw error;
      return `${error.message}\n`;
    } finally {
      this.#lastIndex++;
    }
    const { configuration, members } = this.#membership;
    return `${renderConfiguration(configuration)}\n${renderProgressMap(members)}`;
  }

  #change(directive: Directive): Membership {
    const fresh: NewMember = {
      lastIndex: this.#lastIndex,
      maxInflightMessages: 10,
      maxInflightBytes: 0,
    };
    const changes = parseOperations(directive.input);
    if (directive.command !== "simple")
      throw new ScriptError(`unknown command ${directive.command}`);
    return changes.reduce((from, change) => applyChange(from, change, fresh), this.#membership);
  }

  /** Accounts for a directive that is not run. Each directive occupies one log index. */
  skip(): void {
    this.#lastIndex++;
  }
}
