/** Commands from older etcd releases that still appear in runbooks. */

import type { Command } from "./command.ts";
import { badFeature } from "./exit.ts";

/** A hidden command that fails with `advice`, whatever its arguments. */
export function unsupportedCommand(name: string, advice: string): Command {
  return {
    name,
    summary: advice,
    isHidden: true,
    takesRawWords: true,
    load: async () => () => Promise.reject(badFeature(advice)),
  };
}
