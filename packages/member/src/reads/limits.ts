/** Memory and slices of large reads. */

/**
 * Bytes that all large reads together may hold: lists of records, and pieces of answers on their
 * way. A read that does not fit waits for its turn. At most this part of the machine's memory, or
 * of what the process may have of it.
 */
export const READS_BUDGET_BYTES = 512 << 20;
export const READS_BUDGET_SHARE = 1 / 8;

/** Pieces of one answer between the reader and the client. */
export const WINDOW_PIECES = 4;

/**
 * Bytes that a short answer may hold beyond its window until its length is known, so that its
 * records are read once; a longer one is measured first, and read again for sending.
 */
export const KEPT_ANSWER_BYTES = 256 << 20;

/** Large reads whose records are fetched at once, before their first byte leaves. */
export const READS_AT_ONCE = 8;

/** Large reads that wait for memory; a further one is refused (TooManyRequests). */
export const WAITING_READS = 10_000;

/** Threads that read; one processor is left to the member. */
export const READER_THREADS = 4;

/** Of one thread, that a turn of the event loop takes: each may be a piece that is sent at once. */
export const READER_MESSAGES_PER_TURN = 8;

/** Records up to which a read does not wait for the start of the first thread, some 100 ms. */
export const READS_BEFORE_THREAD_RECORDS = 10_000;

/**
 * Bytes of such reads within a second from which on a thread is started. Less takes a twentieth of the
 * member's own thread, and disturbs small requests less than a second engine that starts and compiles.
 */
export const THREAD_FROM_BYTES_PER_SECOND = 16 << 20;

/** Pieces whose memory the member's own thread keeps for its next reads: new memory costs page faults. */
export const SPARE_PIECES = 32;

/** Milliseconds that one turn of reading takes where it shares the member's thread. */
export const READING_SLICE_MS = 4;

/** A thread without work closes the store's file after this long: its space may be needed. */
export const IDLE_FILE_MS = 5000;
