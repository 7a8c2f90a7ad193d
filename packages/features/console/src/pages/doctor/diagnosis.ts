/** The response of `GET /doctor`. */

import { call } from "../../api/client.ts";
import type { Tone } from "../../ui/badge.tsx";

export interface Finding {
  readonly severity: "warning" | "critical";
  readonly summary: string;
  readonly evidence: string;
  readonly cause: string;
  readonly advice: string;
  readonly commands: readonly string[];
}

export interface Check {
  readonly id: string;
  readonly title: string;
  readonly status: "ok" | "warning" | "critical" | "not checked";
  readonly skipped: readonly string[];
}

export interface Diagnosis {
  readonly findings: readonly Finding[];
  readonly checks: readonly Check[];
}

export const WINDOW_SECONDS = 5;
/** A run watches all keys for a few seconds, so it is repeated rarely. */
export const REFRESH_MS = 60_000;
const TIMEOUT_MS = 60_000;
export const TONES: { readonly [status in Check["status"]]: Tone } = {
  ok: "success",
  warning: "warning",
  critical: "danger",
  "not checked": "neutral",
};

export const runDoctor = (signal: AbortSignal): Promise<Diagnosis> =>
  call("GET", "doctor", { query: { window: `${WINDOW_SECONDS}s` }, signal, timeoutMs: TIMEOUT_MS });
