/** The repeated permission check of --auth-recheck-watches. */

import type { Auth, Watcher } from "@kvorum/store";
import { isPermitted } from "../auth/rejections.ts";

/**
 * Tracks whether one watcher's user may still read its keys. The user is identified by name, so
 * neither an expired token nor a new password stops a watch.
 */
export class WatchPermission {
  readonly #username: string;
  /** The auth revision of the last check. */
  #authRevision: number;
  #deniedSinceMs: number | null = null;

  constructor(username: string, authRevision: number) {
    this.#username = username;
    this.#authRevision = authRevision;
  }

  /**
   * Call this before each delivery. Returns null if the events may be delivered, and otherwise for
   * how many milliseconds events have been withheld.
   */
  withheldMs(auth: Auth, watcher: Watcher, clock: { readonly nowMs: number }): number | null {
    if (!auth.isEnabled) {
      // Enabling auth again need not change its revision.
      this.#authRevision = -1;
      this.#deniedSinceMs = null;
    } else if (this.#authRevision !== auth.revision) {
      this.#authRevision = auth.revision;
      const caller = { username: this.#username, authRevision: auth.revision };
      if (isPermitted(() => auth.checkRange(caller, watcher.keys))) this.#deniedSinceMs = null;
      else this.#deniedSinceMs ??= clock.nowMs;
    }
    return this.#deniedSinceMs === null ? null : clock.nowMs - this.#deniedSinceMs;
  }
}
