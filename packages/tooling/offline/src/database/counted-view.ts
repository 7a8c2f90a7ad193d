import type { BackendView } from "@kvorum/storage";

/** Wraps a view to report how many key and value bytes have been read from it. */
export function counted(
  view: Pick<BackendView, "scan">,
  onProgress: (doneBytes: number) => void,
): Pick<BackendView, "scan"> {
  let doneBytes = 0;
  return {
    scan: (bucket, range, visit) => {
      view.scan(bucket, range, (key, value) => {
        doneBytes += key.length + value.length;
        return visit(key, value);
      });
      onProgress(doneBytes);
    },
  };
}
