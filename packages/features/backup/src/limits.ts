/** The limits of the backup package. */

/** A segment is closed as soon as its entries reach this uncompressed size. */
export const SEGMENT_BYTES = 16 << 20;
/** The maximum number of time marks in a segment. It bounds the size of the segment's header. */
export const SEGMENT_MARKS = 1000;
/** The member sends a snapshot to the archiver in chunks of this size. */
export const SNAPSHOT_CHUNK_BYTES = 512 << 10;

/** The longest delay before a failed full snapshot, verification or cleanup is retried. */
export const MAX_RETRY_MS = 600_000;
/** An idle writer archives a heartbeat after this many segment intervals. */
export const HEARTBEAT_INTERVALS = 6;
/** A writer compares its chain with the archive's listing after this many segment intervals. */
export const LISTING_CHECK_INTERVALS = 30;
/** A stopping member also starts a full listing if the partial one takes longer than this. */
export const PARTIAL_LISTING_HEAD_START_MS = 1000;
/** After its last writes are archived, a stopping member waits this long for a full listing to find holes. */
export const SHUTDOWN_LISTING_MS = 5000;
/** A writer abandons its chain after this many consecutive checks have found it damaged. */
export const DAMAGE_CHECKS = 3;
/**
 * How long an upload waits for another member to finish the same snapshot, in addition to twice the
 * duration of its own attempt.
 */
export const RIVAL_UPLOAD_WAIT_MS = 15_000;
export const RIVAL_UPLOAD_POLL_MS = 1000;
/** The status, which has a size limit, describes at most this many holes. */
export const REPORTED_HOLES = 3;
/** It also describes this many unreadable objects, each with at most this many characters. */
export const REPORTED_UNREADABLE = 2;
export const UNREADABLE_CHARACTERS = 300;
/** `backup list` verifies checksums by default if the archive is within both limits. */
export const CHECKED_LIST_BYTES = 256 << 20;
export const CHECKED_LIST_SEGMENTS = 500;
