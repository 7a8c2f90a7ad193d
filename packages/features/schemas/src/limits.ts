/** The size of a schema as compact JSON. */
export const MAX_SCHEMA_BYTES = 256 << 10;

/** A larger schema takes too long to compile on the member's thread. */
export const INLINE_SCHEMA_BYTES = 32 << 10;
/** The values of one request that are validated on the member's thread. */
export const INLINE_VALUE_BYTES = 8 << 10;
/** Without references and patterns, the work grows with the value's size times the schema's. */
export const INLINE_WORK = 32 << 20;
/** YAML counts this many times toward `INLINE_VALUE_BYTES`, because it is slow to parse. */
export const YAML_WEIGHT = 4;
/** References can multiply the work, so the subschemas that one value evaluates are counted too. */
export const inlineEvaluations = (schemaBytes: number): number =>
  Math.floor(INLINE_WORK / (schemaBytes + INLINE_VALUE_BYTES));
/** Checked before each value, pattern and format. */
export const INLINE_MS = 10;
/** The length of a string times the size of its pattern. A step takes up to 100 ns. */
export const INLINE_PATTERN_STEPS = 200_000;

/** The schemas that a thread keeps compiled. They take about 20 times this size. */
export const COMPILED_SCHEMA_BYTES = 2 << 20;

/** One caller may use all workers but one, so that its slow values delay no other caller. */
export const MAX_WORKERS = 3;
/** The deadline for one value in a worker. YAML takes about 2 s per megabyte. */
export const WORKER_DEADLINE_MS = 10_000;
export const WORKER_HEAP_MB = 512;
/** Enough for a recursive schema and the deepest valid value. */
export const WORKER_STACK_MB = 16;
/** The workers exit after this time without a value, which releases their memory. */
export const WORKER_IDLE_MS = 60_000;
/** The requests that wait for the worker. */
export const MAX_WAITING_BYTES = 64 << 20;

/** The longest key or field in a message. */
export const MAX_NAME_LENGTH = 200;
