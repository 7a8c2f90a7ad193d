/** A view of a store that hides all v3 data, as if the v3 API had never been used. */

import { bytesToUtf8 } from "@kvorum/base";
import type { BackendView, BucketName } from "@kvorum/storage";

const v3Buckets: ReadonlySet<BucketName> = new Set([
  ...(["alarm", "auth", "authRoles", "authUsers", "key", "lease"] as const),
]);
/** Records in the `meta` bucket that hold the v3 compaction revisions. */
const v3Records: ReadonlySet<string> = new Set(["scheduledCompactRev", "finishedCompactRev"]);

export function withoutV3Keys(view: Pick<BackendView, "scan">): Pick<BackendView, "scan"> {
  return {
    scan: (bucket, range, visit) => {
      if (v3Buckets.has(bucket)) return;
      view.scan(bucket, range, (key, value) =>
        bucket === "meta" && v3Records.has(bytesToUtf8(key)) ? true : visit(key, value),
      );
    },
  };
}
