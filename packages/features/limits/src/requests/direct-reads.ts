/** Limits the HTTP reads that a feature serves from memory, without a call to the member. */

import { Problem, type ReadAdmission } from "@kvorum/feature-kit";
import { GrpcStatus } from "@kvorum/proto";
import { KEYS_PER_READ } from "../bounds.ts";
import { READ } from "./demand.ts";
import type { Enforcement } from "./enforcement.ts";
import { LimitedRequest } from "./limited-request.ts";

export function directReadAdmission(state: Enforcement): ReadAdmission {
  const admit: ReadAdmission["admit"] = async ({ api, exchange, principal }, signal) => {
    let problem: Problem | null = null;
    let resumed: Promise<void> | null = null;
    const request = new LimitedRequest(state, {
      api,
      method: exchange.method,
      peer: { address: exchange.remoteAddress, tlsCommonName: exchange.tlsCommonName },
      deadlineMs: null,
      header: () => undefined,
      principal: () => principal ?? null,
      reject(_status, message, detail) {
        problem = new Problem("TooManyRequests", `${message}: ${detail}`);
      },
      defer() {
        exchange.respondsAfterHalfClose = false;
        let resume = (): void => {};
        resumed = new Promise((resolve) => {
          resume = resolve;
        });
        return resume;
      },
      get isOpen() {
        return !signal.aborted;
      },
    });
    request.admit(READ);
    await resumed;
    if (problem !== null) throw problem;
    return (responseBytes) =>
      request.finished({ status: GrpcStatus.OK, message: "", responseBytes });
  };
  return {
    admit,
    charge({ exchange, principal }, extraBytes, extraKeys = 0) {
      if (extraBytes <= 0) return;
      const { reads, sentBytes, limiters } = state.callers.callerOf(
        principal ?? null,
        exchange.remoteAddress,
      );
      sentBytes.value += extraBytes;
      if (state.isEnforcing) limiters.bytes?.charge(extraBytes);
      else limiters.bytes?.tryAdmit(extraBytes);
      const scans = Math.floor(extraKeys / KEYS_PER_READ);
      reads.value += scans;
      if (state.isEnforcing) limiters.reads?.charge(scans);
      else limiters.reads?.tryAdmit(scans);
    },
  };
}
