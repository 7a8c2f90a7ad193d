import { ValueError } from "@kvorum/base";
import { READ_ADMISSION, ReloadedFile } from "@kvorum/feature-kit";
import type { ExtensionHost } from "@kvorum/server/extension";
import { pause } from "@kvorum/transport";
import { TICK_MS } from "./bounds.ts";
import { parsePolicy } from "./policy/parse-policy.ts";
import type { Policy } from "./policy/policy.ts";
import { countV2 } from "./quotas/v2-count.ts";
import { serveReport } from "./report.ts";
import { directReadAdmission } from "./requests/direct-reads.ts";
import { Enforcement } from "./requests/enforcement.ts";
import { LimitedRequest } from "./requests/limited-request.ts";

/** @param path - the limits file, or "" for usage tracking only. */
export async function start(host: ExtensionHost, path: string): Promise<void> {
  const state = new Enforcement(host);
  host.intercept((request) => {
    const isInternal = request.peer.address === "local" && request.principal()?.auth === "internal";
    return isInternal ? undefined : new LimitedRequest(state, request);
  });
  host.provide(READ_ADMISSION, directReadAdmission(state));
  serveReport(state);
  repeat(host, "update the usage", async () => {
    await host.runSliced(state.callers.tick());
    await host.runSliced(state.leases.sweep((id) => host.replica.leases.exists(id)));
  });
  if (path === "") return;

  const file = new ReloadedFile("--limits-file", path, parsePolicy);
  state.policy = (await file.readIfChanged())!;
  host.observeSizes(state.quotas.counters);
  repeat(host, "reload the limits", () => reload(state, file));
  repeat(host, "expire the reservations", async () =>
    state.quotas.releaseExpired(host.clock.monotonicMs()),
  );
  let counted: { policy: Policy; v2Index: number } | null = null;
  repeat(host, "count the prefixes", async () => {
    if (host.failure !== null) return;
    const { replica } = host;
    const { counters } = state.quotas;
    const current = { policy: state.policy, v2Index: replica.v2Index };
    if (current.policy !== counted?.policy || current.v2Index !== counted.v2Index) {
      await host.runSliced(countV2(replica, counters.all()));
      counted = current;
    }
    await host.runSliced(counters.scan(replica));
  });
}

/** The tasks outlast a failed assertion in the quotas, because rate limits and reloads need them. */
function repeat(host: ExtensionHost, name: string, step: () => Promise<void>): void {
  host.run(name, async () => {
    while (!host.shuttingDown.aborted) {
      await step();
      await pause(TICK_MS, host.shuttingDown, host.timers);
    }
  });
}

async function reload(state: Enforcement, file: ReloadedFile<Policy>): Promise<void> {
  const { log } = state.host;
  try {
    const policy = await file.readIfChanged();
    if (policy === null) return;
    state.policy = policy;
    state.fileError = null;
    log.info("reloaded the limits", { mode: policy.mode });
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
    state.fileError = error.message;
    log.error("keeping the previous limits", { error: error.message });
  }
}
