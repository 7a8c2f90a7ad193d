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
/** References and patterns can multiply the work, so they also check this deadline. */
export const INLINE_MS = 10;
/** The length of a string times the size of its pattern. A step takes up to 100 ns. */
export const INLINE_PATTERN_STEPS = 200_000;

/** The deadline for one value in the worker. YAML takes about 2 s per megabyte. */
export const WORKER_DEADLINE_MS = 10_000;
export const WORKER_HEAP_MB = 512;
/** The worker exits after this time without a value, which releases its memory. */
export const WORKER_IDLE_MS = 60_000;
/** The requests that wait for the worker. */
export const MAX_WAITING_BYTES = 64 << 20;

/** The longest key or field in a message. */
export const MAX_NAME_LENGTH = 200;
