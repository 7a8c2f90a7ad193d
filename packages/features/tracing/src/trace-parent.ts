/** The W3C Trace Context `traceparent` header, which identifies a call's trace and parent span. */

export interface TraceParent {
  /** The trace and span IDs: 32 and 16 lower-case hex digits. */
  readonly traceId: string;
  readonly spanId: string;
  readonly isSampled: boolean;
}

const FORM = /^([0-9a-f]{2})-([0-9a-f]{32})-([0-9a-f]{16})-([0-9a-f]{2})(-.*)?$/;
const NO_ID = /^0+$/;
const SAMPLED = 1;

/** Parses the header. Returns null if it is absent or must be ignored. */
export function parseTraceParent(text: string | undefined): TraceParent | null {
  const match = text === undefined ? null : FORM.exec(text);
  if (match === null) return null;
  const [, version, traceId, spanId, flags, rest] = match as unknown as string[];
  // Later versions may add fields, but version 00 has no extra ones. Version ff is invalid.
  if (version === "ff" || (version === "00" && rest !== undefined)) return null;
  if (NO_ID.test(traceId!) || NO_ID.test(spanId!)) return null;
  return {
    traceId: traceId!,
    spanId: spanId!,
    isSampled: (Number.parseInt(flags!, 16) & SAMPLED) !== 0,
  };
}
