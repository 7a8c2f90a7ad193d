/** The `traceparent` header of W3C Trace Context: where in whose trace a call belongs. */

export interface TraceParent {
  /** 32 and 16 digits of lower-case hex. */
  readonly traceId: string;
  readonly spanId: string;
  readonly isSampled: boolean;
}

const FORM = /^([0-9a-f]{2})-([0-9a-f]{32})-([0-9a-f]{16})-([0-9a-f]{2})(-.*)?$/;
const NO_ID = /^0+$/;
const SAMPLED = 1;

/** Null for none, and for one that has to be ignored. */
export function parseTraceParent(text: string | undefined): TraceParent | null {
  const match = text === undefined ? null : FORM.exec(text);
  if (match === null) return null;
  const [, version, traceId, spanId, flags, rest] = match as unknown as string[];
  // Later versions may add fields; this one has none, and ff is none.
  if (version === "ff" || (version === "00" && rest !== undefined)) return null;
  if (NO_ID.test(traceId!) || NO_ID.test(spanId!)) return null;
  return {
    traceId: traceId!,
    spanId: spanId!,
    isSampled: (Number.parseInt(flags!, 16) & SAMPLED) !== 0,
  };
}
