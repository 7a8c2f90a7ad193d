/** Renders the response header in the fields format, and IDs in decimal or hexadecimal. */

import { messageRendering, type Output, type Rendering } from "@kvorum/command-kit";
import { etcdserverpb as pb } from "@kvorum/proto";

export interface FieldsOptions {
  readonly isHex: boolean;
}

const NO_HEADER = { clusterId: 0n, memberId: 0n, revision: 0, raftTerm: 0 };

export function headerFields(
  output: Output,
  header: pb.ResponseHeader | null,
  options: FieldsOptions,
): void {
  const { clusterId, memberId, revision, raftTerm } = header ?? NO_HEADER;
  output.line(`"ClusterID" : ${identifier(clusterId, options)}`);
  output.line(`"MemberID" : ${identifier(memberId, options)}`);
  // Some responses have no revision in their header.
  if (revision > 0) output.line(`"Revision" : ${revision}`);
  output.line(`"RaftTerm" : ${raftTerm}`);
}

/** Formats a cluster or member ID as decimal or unpadded hexadecimal. */
export function identifier(id: bigint, options: FieldsOptions): string {
  return options.isHex ? id.toString(16) : id.toString();
}

/**
 * Formats a lease ID as 16 hex digits. As in Go, the sign of a negative ID counts toward the width.
 */
export function leaseHex(id: bigint): string {
  return id < 0n ? `-${(-id).toString(16).padStart(15, "0")}` : id.toString(16).padStart(16, "0");
}

/**
 * Renders a header-only response. The simple format prints `line`, and the fields format prints the
 * header's fields.
 */
export function doneRendering(
  type: string,
  response: { readonly header: pb.ResponseHeader | null },
  line: string | Uint8Array,
  options: FieldsOptions,
): Rendering {
  return messageRendering(pb.messageTypes[type]!, response, {
    simple: (output) => (typeof line === "string" ? output.line(line) : output.bytesLine(line)),
    fields: (output) => headerFields(output, response.header, options),
  });
}
