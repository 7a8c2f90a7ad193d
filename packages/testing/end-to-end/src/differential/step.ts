/**
 * One step of a comparison: a request that is sent to both servers. Steps contain the encoded
 * request, so a recorded list can be replayed, shrunk and printed without its generator.
 */

import { bytesToHex } from "@kvorum/base";
import { etcdserverpb } from "@kvorum/proto";
import { etcdMethod, plainText } from "@kvorum/testkit";

export type Step =
  /** A unary call. `name` is a method name such as `KV/Put`. */
  | { readonly kind: "call"; readonly name: string; readonly request: Uint8Array }
  /** A unary call with an undecodable request. Only the status code is compared. */
  | { readonly kind: "malformed"; readonly name: string; readonly request: Uint8Array }
  /** A call to a method path that neither server implements. */
  | { readonly kind: "unknown-path"; readonly path: string }
  /** One message on watch stream number `stream`, which is opened on first use. */
  | { readonly kind: "watch"; readonly stream: number; readonly request: Uint8Array }
  /** One message on the lease keep-alive stream. */
  | { readonly kind: "keep-alive"; readonly request: Uint8Array };

/** Describes a step in one line, with enough detail to reproduce it manually. */
export function describeStep(step: Step): string {
  switch (step.kind) {
    case "call": {
      const method = etcdMethod(step.name);
      return `${step.name} ${plainText(method.request.decode(step.request))}`;
    }
    case "malformed":
      return `${step.name} with the bytes ${bytesToHex(step.request)}`;
    case "unknown-path":
      return `call of ${step.path}`;
    case "watch":
      return `watch stream ${step.stream}: ${plainText(etcdserverpb.decodeWatchRequest(step.request))}`;
    case "keep-alive":
      return `keep-alive ${plainText(etcdserverpb.decodeLeaseKeepAliveRequest(step.request))}`;
  }
}
