/** Renders the results of get, put, del and txn. */

import { quoteBytes, utf8ToBytes } from "@kvorum/base";
import { messageRendering, type Output, type Rendering } from "@kvorum/command-kit";
import { type mvccpb, etcdserverpb as pb } from "@kvorum/proto";
import { headerFields } from "./header.ts";

export interface KvOptions {
  readonly isHex: boolean;
}

/**
 * Returns a key or value as the simple format prints it: raw, or with every byte escaped like
 * `\x66`.
 */
export function printedBytes(bytes: Uint8Array, options: KvOptions): Uint8Array {
  if (!options.isHex) return bytes;
  let text = "";
  for (const byte of bytes) text += `\\x${byte.toString(16).padStart(2, "0")}`;
  return utf8ToBytes(text);
}

export function keyValueLines(output: Output, kv: mvccpb.KeyValue, options: KvOptions): void {
  output.bytesLine(printedBytes(kv.key, options));
  output.bytesLine(printedBytes(kv.value, options));
}

/** Prints the six fields of a key-value pair, with `prefix` before each field name. */
export function keyValueFields(
  output: Output,
  prefix: string,
  kv: mvccpb.KeyValue,
  options: KvOptions,
): void {
  output.line(`"${prefix}Key" : ${quoteBytes(kv.key)}`);
  output.line(`"${prefix}CreateRevision" : ${kv.createRevision}`);
  output.line(`"${prefix}ModRevision" : ${kv.modRevision}`);
  output.line(`"${prefix}Version" : ${kv.version}`);
  output.line(`"${prefix}Value" : ${quoteBytes(kv.value)}`);
  const lease = options.isHex ? kv.lease.toString(16).padStart(16, "0") : kv.lease.toString();
  output.line(`"${prefix}Lease" : ${lease}`);
}

export function getRendering(
  response: pb.RangeResponse,
  options: KvOptions & { readonly valueOnly?: boolean },
): Rendering {
  return messageRendering(pb.messageTypes["RangeResponse"]!, response, {
    simple: (output) => {
      for (const kv of response.kvs) {
        if (options.valueOnly === true) output.bytesLine(printedBytes(kv.value, options));
        else keyValueLines(output, kv, options);
      }
    },
    fields: (output) => {
      headerFields(output, response.header, options);
      for (const kv of response.kvs) keyValueFields(output, "", kv, options);
      output.line(`"More" : ${response.more}`);
      output.line(`"Count" : ${response.count}`);
    },
  });
}

export function putRendering(response: pb.PutResponse, options: KvOptions): Rendering {
  return messageRendering(pb.messageTypes["PutResponse"]!, response, {
    simple: (output) => {
      output.line("OK");
      if (response.prevKv !== null) keyValueLines(output, response.prevKv, options);
    },
    fields: (output) => {
      headerFields(output, response.header, options);
      if (response.prevKv !== null) keyValueFields(output, "Prev", response.prevKv, options);
    },
  });
}

export function delRendering(response: pb.DeleteRangeResponse, options: KvOptions): Rendering {
  return messageRendering(pb.messageTypes["DeleteRangeResponse"]!, response, {
    simple: (output) => {
      output.line(String(response.deleted));
      for (const kv of response.prevKvs) keyValueLines(output, kv, options);
    },
    fields: (output) => {
      headerFields(output, response.header, options);
      output.line(`"Deleted" : ${response.deleted}`);
      for (const kv of response.prevKvs) keyValueFields(output, "Prev", kv, options);
    },
  });
}

export function txnRendering(response: pb.TxnResponse, options: KvOptions): Rendering {
  const results = response.responses.map((result) => operationRendering(result, options));
  return messageRendering(pb.messageTypes["TxnResponse"]!, response, {
    simple: (output) => {
      output.line(response.succeeded ? "SUCCESS" : "FAILURE");
      for (const result of results) {
        output.line("");
        result?.simple(output);
      }
    },
    fields: (output) => {
      headerFields(output, response.header, options);
      output.line(`"Succeeded" : ${response.succeeded}`);
      for (const result of results) result?.fields?.(output);
    },
  });
}

function operationRendering(result: pb.ResponseOp, options: KvOptions): Rendering | null {
  if (result.responseRange !== null) return getRendering(result.responseRange, options);
  if (result.responsePut !== null) return putRendering(result.responsePut, options);
  if (result.responseDeleteRange !== null) return delRendering(result.responseDeleteRange, options);
  return result.responseTxn === null ? null : txnRendering(result.responseTxn, options);
}
