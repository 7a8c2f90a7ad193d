/** Reassembles a streamed range response into the equivalent unary response. */

import { concatBytes } from "@kvorum/base";
import { etcdserverpb } from "@kvorum/proto";
import type { StreamReceiver, UnaryReceiver } from "./calls.ts";

export function receiveChunks(receiver: UnaryReceiver): StreamReceiver {
  const chunks: Uint8Array[] = [];
  return {
    message(message) {
      const { rangeResponse } = etcdserverpb.decodeRangeStreamResponse(message);
      chunks.push(etcdserverpb.encodeRangeResponse(rangeResponse!));
    },
    ended({ status, message }) {
      // Concatenating encoded protobuf messages merges them.
      if (status === 0) receiver.responded(concatBytes(chunks));
      else if (status === null) receiver.lost(message);
      else receiver.failed({ status, message });
    },
  };
}
