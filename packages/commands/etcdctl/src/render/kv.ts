/** Renders the results of get, put, del and txn. */

import { messageRendering, type Output, type Rendering } from "@kvorum/command-kit";
import { type mvccpb, etcdserverpb as pb } from "@kvorum/proto";
import type { LazyRange } from "../lazy-range.ts";
import { headerFields } from "./header.ts";

export interface KvOptions {
  readonly isHex: boolean;
}

/** Prints a key or value in the simple format: raw, or with every byte escaped like `\x66`. */
function simpleLine(output: Output, bytes: Uint8Array, options: KvOptions): void {
  if (options.isHex) output.escaped(bytes).line();
  else output.bytesLine(bytes);
}

export function keyValueLines(output: Output, kv: mvccpb.KeyValue, options: KvOptions): void {
  simpleLine(output, kv.key, options);
  simpleLine(output, kv.value, options);
}

/** Prints the six fields of a key-value pair, with `prefix` before each field name. */
export function keyValueFields(
  output: Output,
  prefix: string,
  kv: mvccpb.KeyValue,
  options: KvOptions,
): void {
  const field = (name: string) => output.text('"').text(prefix).text(name).text('" : ');
  field("Key").quoted(kv.key).line();
  field("CreateRevision").line(String(kv.createRevision));
  field("ModRevision").line(String(kv.modRevision));
  field("Version").line(String(kv.version));
  field("Value").quoted(kv.value).line();
  field("Lease").line(options.isHex ? kv.lease.toString(16).padStart(16, "0") : String(kv.lease));
}

export function getRendering(
  response: LazyRange,
  options: KvOptions & { readonly valueOnly?: boolean },
): Rendering {
  return messageRendering(pb.messageTypes["RangeResponse"]!, response, {
    simple: (output) => {
      for (const kv of response.kvs) {
        if (options.valueOnly === true) simpleLine(output, kv.value, options);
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
