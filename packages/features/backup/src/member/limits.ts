/**
 * The limits of the backup extension. The limits of the archive are defined in the backup package.
 */

/** The interval between time marks, which is the resolution of a point-in-time restore. */
export const MARK_INTERVAL_MS = 100;
/** If there are more unarchived time marks than this, every second mark is dropped. */
export const MAX_MARKS = 100_000;
/** Another member takes over after the writer has been failing or absent for this many intervals. */
export const TAKEOVER_INTERVALS = 3;
/**
 * The minimum takeover delay, so that a brief failure does not cause a takeover when the interval
 * is short.
 */
export const MIN_TAKEOVER_MS = 3000;
/** A writer that needs longer than this to archive a segment reports a delay. */
export const USUAL_SYNC_MS = 5000;
/** How often the members check for a writer while no member has that role. */
export const VACANCY_POLL_MS = 1000;
/** A snapshot chunk is read in parts of this size, and cut short if they wait for the disk. */
export const SNAPSHOT_READ_BYTES = 32 << 10;
export const SNAPSHOT_READ_MS = 10;
/** Number of v2 nodes in one message to the archiver. */
export const V2_NODES_PER_READ = 200;
/** A repeated failure is logged at most this often. */
export const FAILURE_LOG_INTERVAL_MS = 60_000;
/** Errors are shortened to this length in the status, which has a size limit. */
export const STATUS_ERROR_CHARACTERS = 600;
/** How often the member checks whether it is behind, and whether its wall clock has jumped. */
export const CLOCK_SAMPLE_MS = 1000;
/** How long a shutdown waits for the last entries to be archived. */
export const FLUSH_TIMEOUT_MS = 10_000;
