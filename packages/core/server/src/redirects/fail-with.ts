import type { UnaryCall } from "@kvorum/http2";
import type { RequestError } from "@kvorum/proto";

/** Fails a call with an error of etcd's error table, whose code callers in this process can compare. */
export function failWith(
  call: Pick<UnaryCall, "fail">,
  { status, message, code }: RequestError,
): void {
  call.fail(status, message, undefined, code);
}
