import { reportEnforcement } from "@kvorum/feature-kit";
import type { ExtensionHost } from "@kvorum/server/extension";
import { serveDryRun } from "./dry-run.ts";
import { Enforcer } from "./enforcer.ts";
import { CheckedWrite } from "./interceptor.ts";
import { canWrite } from "./writes.ts";

export function start(host: ExtensionHost): void {
  const enforcer = new Enforcer(host);
  const isActive = (): boolean => !enforcer.current().isEmpty;
  host.intercept(
    (request) =>
      canWrite(request.method) && isActive() ? new CheckedWrite(enforcer, request) : undefined,
    { isActive },
  );
  reportEnforcement(host, "schemas", () => {
    // Load the validator before the first write needs it.
    enforcer.current();
    return host.replica.authRevision;
  });
  serveDryRun(enforcer);
  host.onStop(() => enforcer.pool.close());
}
