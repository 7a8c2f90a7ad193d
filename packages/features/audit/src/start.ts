import { basename } from "node:path";
import { ValueError } from "@kvorum/base";
import { addApiFeature, HTTP_AUDITOR } from "@kvorum/feature-kit";
import { type ExtensionHost, parseRotation } from "@kvorum/server/extension";
import {
  counter,
  createMetrics,
  gauge,
  goErrorText,
  type RotationSettings,
} from "@kvorum/telemetry";
import { pause } from "@kvorum/transport";
import { Auditor } from "./auditor.ts";
import type { Flags } from "./flags.ts";
import { BUFFER_BYTES, POLICY_POLL_MS, STRICT_BUFFER_FACTOR } from "./limits.ts";
import { type Destination, openStdout } from "./output/destination.ts";
import { LogFile } from "./output/log-file.ts";
import { LogWriter } from "./output/log-writer.ts";
import { lacksStopRecord, UnflushedMarker } from "./output/previous-run.ts";
import { Policy } from "./policy/policy.ts";
import { PolicyFile, readHmacKey } from "./policy/policy-file.ts";
import { auditFeature } from "./routes.ts";
import { appliedListener } from "./sources/applied-entries.ts";
import { denialListener, httpAuditor } from "./sources/http-requests.ts";
import { observeV2 } from "./sources/v2-requests.ts";
import { observeCall } from "./sources/v3-calls.ts";

// biome-ignore format: one line per metric
const metricTable = {
  records: counter("kvorum_audit_records_total", "Requests and entries that were added to the audit log."),
  dropped: counter("kvorum_audit_dropped_total", "Audit records that were discarded because the buffer was full."),
  rejected: counter("kvorum_audit_rejected_total", "Requests that --audit-mode=strict rejected."),
  failing: gauge("kvorum_audit_write_failing", "Whether the last write to the audit log failed, or strict mode rejects requests."),
  policyInvalid: gauge("kvorum_audit_policy_invalid", "Whether the policy file is invalid, so that an older policy applies."),
};

export async function start(host: ExtensionHost<Flags>): Promise<void> {
  const { clock, flags, log, timers } = host;
  const metrics = createMetrics(host.metrics, metricTable);
  const isStrict = flags["audit-mode"] === "strict";
  const keyPath = flags["audit-hmac-key-file"];
  const hmacKey = keyPath === "" ? null : await readHmacKey(keyPath);
  const policyPath = flags["audit-policy-file"];
  const policyFile = policyPath === "" ? null : new PolicyFile(policyPath, hmacKey !== null);
  const policy = (await policyFile?.readIfChanged()) ?? new Policy();

  let isStopping = false;
  const onRemove = (path: string): void => {
    log.warn("removed the oldest audit log to free disk space", { path });
    writer.append(`,"api":"audit","method":"Remove","target":${JSON.stringify(basename(path))}`);
    // A log that does not end with this record indicates a crash.
    if (isStopping) note("Stop");
  };
  const writer: LogWriter = new LogWriter({
    destination: openDestination(host, isStrict && !host.config.unsafeNoFsync, onRemove),
    clock,
    timers,
    memberName: host.config.name,
    maxBytes: isStrict ? STRICT_BUFFER_FACTOR * BUFFER_BYTES : BUFFER_BYTES,
    onDrop: () => metrics.dropped.increment(),
    onFailure(error) {
      if (error === null) log.info("writing the audit log again");
      else log.error("failed to write the audit log; retrying", { error: goErrorText(error) });
    },
  });
  const note = (method: string) => writer.append(`,"api":"audit","method":"${method}"`);
  const marker = host.config.inMemory ? null : new UnflushedMarker(host.config.dataDir);
  const hasGap = marker?.exists || (await endsUncleanly(host));
  note("Start");
  // The number of lost records is unknown, so this record has no count.
  if (hasGap) note("Gap");
  void host.ready.then(() => {
    try {
      marker?.create();
    } catch (error) {
      log.warn("failed to create the audit log's marker file", { error: goErrorText(error) });
    }
  });
  // Strict mode must know whether the file is writable before it admits the first request.
  if (isStrict && flags["audit-log-path"] !== "-") await writer.flush();
  host.onStop(async () => {
    isStopping = true;
    note("Stop");
    await writer.close();
    if (writer.pendingBytes > 0)
      log.error("audit records were lost", { bytes: writer.pendingBytes });
    else marker?.remove();
  });

  const auditor = new Auditor({
    writer,
    hmacKey,
    strictBytes: isStrict ? BUFFER_BYTES : null,
    onRecord: () => metrics.records.increment(),
    onReject: () => metrics.rejected.increment(),
  });
  auditor.policy = policy;
  metrics.failing.readFrom(() => Number(writer.isFailing || auditor.isUnavailable));
  host.intercept((request) =>
    request.api === "v2"
      ? observeV2(auditor, clock, request)
      : observeCall(auditor, clock, request),
  );
  host.onApplied(appliedListener(auditor, flags["audit-applied"]));
  host.onHttpDenial(denialListener(auditor));
  host.provide(HTTP_AUDITOR, httpAuditor(auditor, clock));
  if (isStrict) {
    host.addReadinessCheck(() =>
      auditor.isUnavailable ? "the audit log cannot be written" : null,
    );
  }

  if (policyFile === null) return;
  host.run("reload the policy", async () => {
    for (;;) {
      await pause(POLICY_POLL_MS, host.stopping, timers);
      if (host.stopping.aborted) return;
      try {
        const changed = await policyFile.readIfChanged();
        if (changed === null) continue;
        auditor.policy = changed;
        note("PolicyChange");
        metrics.policyInvalid.set(0);
        log.info("reloaded the audit policy");
      } catch (error) {
        if (!(error instanceof ValueError)) throw error;
        metrics.policyInvalid.set(1);
        log.error("keeping the previous audit policy", { error: error.message });
      }
    }
  });
}

/** An unreadable log does not prevent a startup, and is assumed to lack records. */
async function endsUncleanly({ flags, log }: ExtensionHost<Flags>): Promise<boolean> {
  const path = flags["audit-log-path"];
  try {
    return path !== "-" && (await lacksStopRecord(path));
  } catch (error) {
    log.warn("failed to read the end of the audit log", { error: goErrorText(error) });
    return true;
  }
}

function openDestination(
  host: ExtensionHost<Flags>,
  isSynced: boolean,
  onRemove: (path: string) => void,
): Destination {
  const { clock, config, flags } = host;
  const path = flags["audit-log-path"];
  if (path === "-") return openStdout(isSynced);
  const rotation = parseRotation(flags["audit-log-rotation-config-json"]) as RotationSettings;
  const memberDirectories = config.inMemory
    ? []
    : [config.dataDir, config.walDir || config.dataDir];
  let file: LogFile;
  try {
    const hasRetention = host.isSet("audit-log-rotation-config-json");
    const removal = hasRetention ? {} : { onRemove };
    file = new LogFile({ path, rotation, clock, isSynced, memberDirectories, ...removal });
  } catch (error) {
    throw new Error(`--audit-log-path: ${goErrorText(error)}`, { cause: error });
  }
  addApiFeature(host, auditFeature({ clock: host.clock, path, file, member: config.name }));
  return file;
}
