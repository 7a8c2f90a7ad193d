/** The small files in a data directory, for offline tools that must not load the whole member. */

export { isEmptyGoDatabase } from "./disk/empty-go-database.ts";
export { PeerReleaseFile } from "./disk/peer-release-file.ts";
export { RecoveryIntentFile } from "./disk/recovery-intent.ts";
