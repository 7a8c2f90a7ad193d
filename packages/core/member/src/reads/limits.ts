/** Limits of large reads. See docs/decisions/0008-large-reads.md. */

/**
 * Memory for all large reads together: selected keys, response chunks and retained records. The
 * budget is the smaller of this and READS_BUDGET_SHARE of the memory available to the process.
 */
export const READS_BUDGET_BYTES = 512 << 20;
export const READS_BUDGET_SHARE = 1 / 8;

/**
 * A read larger than the budget runs alone. A transaction, whose ranges may overlap, is rejected if its
 * selected keys exceed all of these: a fixed size, a multiple of the budget, and a size per stored key.
 */
export const MAX_TXN_BYTES = 64 << 20;
export const MAX_TXN_BUDGETS = 2;
export const MAX_TXN_BYTES_PER_KEY = 256;

/** Number of chunks that a response prefetches if the budget has spare memory. */
export const WINDOW_CHUNKS = 4;

/**
 * Maximum number of bytes that a response buffers while its length is being computed. Buffered
 * records are read only once. The remaining records are read twice: once to measure them and once
 * to send them.
 */
export const BUFFERED_RESPONSE_BYTES = 256 << 20;

/** Limits of one batch on a reader thread, and thus of its LMDB read transaction. */
export const BATCH_CHUNKS = 8;
export const BATCH_RECORDS = 16 * 1024;
export const BATCH_MEASURED_BYTES = 8 << 20;

/** A range with fewer records than this is not worth a round trip to a reader thread. */
export const THREAD_MIN_RECORDS = 16;

/**
 * Maximum number of concurrent large reads that have not sent their first byte. More reads would
 * only delay each other.
 */
export const CONCURRENT_READS = 8;

/**
 * Replaces CONCURRENT_READS while callers are leaving, because reads that share an overloaded CPU
 * would all finish too late. A read counts until its first byte is sent, or its last if the client
 * has half-closed. It counts for at most OVERLOAD_READ_MS, so that slow links and very large reads
 * cannot block the queue.
 */
export const OVERLOAD_READS = 2;
export const OVERLOAD_READ_MS = 1000;

/**
 * Maximum number of large reads that may wait for memory. Further reads fail with TooManyRequests.
 */
export const WAITING_READS = 10_000;

/** How often running reads are checked against the limits below. */
export const SWEEP_INTERVAL_MS = 100;

/**
 * A response drops its prefetched chunks in either of these cases:
 * - The client has accepted no chunk for this long.
 * - The response has been sending for this long, and another read needs the memory.
 */
export const TRIM_AFTER_MS = 1000;

/**
 * Limits that apply while a read still lacks memory. A response is then canceled if its client has
 * accepted no chunk for EVICT_IDLE_MS, or if the response has been sending for EVICT_SENDING_MS.
 */
export const EVICT_IDLE_MS = 3000;
export const EVICT_SENDING_MS = 60_000;

/**
 * Limits for a read that lacks the memory to retain its records. Such a read may delay a compaction
 * or keep a replaced store open for at most PIN_LIMIT_MS. The read is canceled earlier if the
 * backend grows by PIN_QUOTA_SHARE of the quota or by PIN_GROWTH_BYTES.
 */
export const PIN_LIMIT_MS = 60_000;
export const PIN_QUOTA_SHARE = 1 / 8;
export const PIN_GROWTH_BYTES = 256 << 20;

/** Maximum number of reader threads. One CPU is left to the main thread. */
export const READER_THREADS = 4;

/**
 * A range with more records than this waits for the first reader thread to start, which takes about
 * 100 ms.
 */
export const READS_BEFORE_THREAD_RECORDS = 10_000;

/**
 * A reader thread is started when ranges of at most READS_BEFORE_THREAD_RECORDS records are read at
 * this total rate. Below this rate, the reads use less than 5% of the main thread's time. That
 * delays small requests less than starting and warming up a thread would.
 */
export const THREAD_FROM_BYTES_PER_SECOND = 16 << 20;

/**
 * After this much idle time, a reader thread closes the store's file, because the file may have
 * been replaced.
 */
export const THREAD_IDLE_MS = 5000;
