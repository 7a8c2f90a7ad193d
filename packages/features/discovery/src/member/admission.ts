/** Reports whether the member serves a registration that was just written. */

import { bytesToUtf8 } from "@kvorum/base";
import {
  ADMISSION_CALL,
  type AdmissionRequest,
  type AdmissionResponse,
  parseKey,
} from "@kvorum/catalog";
import { permittedIntervals, someContains } from "@kvorum/feature-kit";
import type { ViewFollower } from "@kvorum/library/catalog";
import type { ExtensionHost } from "@kvorum/server/extension";

type Host = Pick<ExtensionHost, "replica" | "serveAdminCall" | "stopping" | "timers">;

/** How long a registration waits for the view. After that, it is assumed to be served. */
const VIEW_TIMEOUT_MS = 5000;
const MAX_KEYS = 16;

/** Whether the view omits one of `keys` for lack of memory. The member must have applied their writes. */
export async function ignoresAny(
  host: Host,
  follower: ViewFollower,
  keys: readonly string[],
): Promise<boolean> {
  const { view } = follower;
  const own = keys.filter((key) => parseKey(view.layout, key) !== null);
  const isMissing = () => own.some((key) => view.revisionOfKey(key) === 0);
  if (!isMissing() || host.stopping.aborted) return false;
  const timeout = new AbortController();
  const timer = host.timers.after(VIEW_TIMEOUT_MS, () => timeout.abort());
  const isCurrent = await follower.reaches(host.replica.revision, timeout.signal);
  timer.cancel();
  return isCurrent && view.isIncomplete && isMissing();
}

export function serveAdmission(host: Host, follower: ViewFollower): void {
  const handle = async (request: unknown, user: string | null): Promise<AdmissionResponse> => {
    const { entries = [] } = request as Partial<AdmissionRequest>;
    if (entries.length > MAX_KEYS) throw new Error(`the request has more than ${MAX_KEYS} keys`);
    const keys = entries.map(({ keyBase64 }) => Uint8Array.fromBase64(keyBase64));
    // Another member may have served the write.
    const error = await host.replica.readIndex();
    if (error !== null) throw error;
    const access = user === null ? null : await host.replica.accessOf({ identity: { user } });
    if (access instanceof Error) throw access;
    // The response reveals whether a key exists.
    const isPermitted = (key: Uint8Array) =>
      access === null || access.isRoot || someContains(permittedIntervals(access, "write"), key);
    const names = keys.filter(isPermitted).map((key) => bytesToUtf8(key));
    return { isIgnored: await ignoresAny(host, follower, names) };
  };
  host.serveAdminCall(ADMISSION_CALL, handle, { access: "user" });
}
