/**
 * The answer to a transaction that only reads, with gaps for the ranges that may be long. Those are
 * read like any large range, and never lie in memory whole.
 */

import type { etcdserverpb } from "@kvorum/proto";
import {
  beginTxnBody,
  EMPTY_HEADER,
  OP_RANGE,
  OP_TXN,
  operationHeader,
  responsePrefix,
  type TxnPath,
} from "../kv/txn.ts";
import { OUTLINE_GAPS } from "../read-limits.ts";
import { evaluate, execute, isLongRange, type TxnStepsParts } from "./txn-steps.ts";

/** Bytes of the answer, or the number of the range whose body stands here. */
export type AnswerSegment = Uint8Array | number;

type Item = AnswerSegment | Response;

/** Of an operation whose length is not known yet. */
interface Response {
  readonly tag: number;
  readonly content: readonly Item[];
}

export interface TxnOutline {
  /** For the header of the answer. */
  readonly revision: number;
  /** Each names the revision that it is to read. */
  readonly ranges: readonly etcdserverpb.RangeRequest[];
  /** The body of the answer, once the lengths of the ranges' bodies are known. */
  layOut(lengths: readonly number[]): { segments: AnswerSegment[]; bytes: number };
}

/** @throws RequestError like `TxnRunner.run`. */
export function* outlineTxn(
  parts: TxnStepsParts,
  request: etcdserverpb.TxnRequest,
  revision: number,
): Generator<void, TxnOutline> {
  const ranges: etcdserverpb.RangeRequest[] = [];
  function* itemsOf(path: TxnPath): Generator<void, Item[]> {
    const items: Item[] = beginTxnBody(path);
    let nested = 0;
    for (const op of path.ops) {
      const range = op.requestRange;
      if (op.requestTxn !== null) {
        const body = yield* itemsOf(path.nested[nested++]!);
        items.push({ tag: OP_TXN, content: [EMPTY_HEADER, ...body] });
      } else if (range !== null && ranges.length < OUTLINE_GAPS && isLongRange(parts.mvcc, range)) {
        items.push({ tag: OP_RANGE, content: [operationHeader(revision), ranges.length] });
        ranges.push(range.revision > 0 ? range : { ...range, revision });
      } else {
        // The answer to a transaction that has failed is its responses and nothing else.
        items.push(yield* execute(parts, { succeeded: false, ops: [op], nested: [] }, revision));
        yield;
      }
    }
    return items;
  }
  const path = yield* evaluate(parts.mvcc, request, revision);
  parts.txns.check(path);
  const items = yield* itemsOf(path);
  return {
    revision,
    ranges,
    layOut: (lengths) => {
      const segments: AnswerSegment[] = [];
      return { segments, bytes: addSegments(segments, items, lengths) };
    },
  };
}

/** Returns their length in bytes. */
function addSegments(
  segments: AnswerSegment[],
  items: readonly Item[],
  lengths: readonly number[],
): number {
  let bytes = 0;
  for (const item of items) {
    if (typeof item === "number" || item instanceof Uint8Array) {
      segments.push(item);
      bytes += typeof item === "number" ? lengths[item]! : item.length;
      continue;
    }
    const start = segments.length;
    const contentBytes = addSegments(segments, item.content, lengths);
    const prefix = responsePrefix(item.tag, contentBytes);
    segments.splice(start, 0, prefix);
    bytes += prefix.length + contentBytes;
  }
  return bytes;
}
