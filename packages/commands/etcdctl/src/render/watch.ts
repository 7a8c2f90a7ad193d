/** Renders one watch response. The JSON uses Go's field names and always includes every field. */

import { jsonString, type Rendering, writeJson } from "@kvorum/command-kit";
import { mvccpb, etcdserverpb as pb } from "@kvorum/proto";
import { headerFields } from "./header.ts";
import { type KvOptions, keyValueFields, keyValueLines } from "./kv.ts";

export function watchRendering(response: pb.WatchResponse, options: KvOptions): Rendering {
  return {
    simple: (output) => {
      for (const event of response.events) {
        output.line(eventTypeName(event.type));
        if (event.prevKv !== null) keyValueLines(output, event.prevKv, options);
        keyValueLines(output, event.kv ?? mvccpb.createKeyValue(), options);
      }
    },
    fields: (output) => {
      headerFields(output, response.header, options);
      for (const event of response.events) {
        output.line(`"Type" : ${eventTypeName(event.type)}`);
        if (event.prevKv !== null) keyValueFields(output, "Prev", event.prevKv, options);
        keyValueFields(output, "", event.kv ?? mvccpb.createKeyValue(), options);
      }
    },
    table: null,
    json: (output) => {
      const header = response.header ?? pb.createResponseHeader();
      writeJson(output.text('{"Header":'), pb.messageTypes["ResponseHeader"]!, header);
      output.text(',"Events":[');
      for (const [i, event] of response.events.entries()) {
        writeJson(output.text(i === 0 ? "" : ","), mvccpb.messageTypes["Event"]!, event);
      }
      output.text(
        `],"CompactRevision":${response.compactRevision},"Canceled":${response.canceled},"Created":${response.created},"CancelReason":${jsonString(response.cancelReason)}}`,
      );
    },
    // Go's etcdctl rebuilds the message without the watch ID, cancel reason and fragment flag.
    protobuf: () =>
      pb.encodeWatchResponse({
        header: response.header,
        events: response.events,
        compactRevision: response.compactRevision,
        canceled: response.canceled,
        created: response.created,
      }),
  };
}

export function eventTypeName(type: number): string {
  if (type === mvccpb.EventType.PUT) return "PUT";
  return type === mvccpb.EventType.DELETE ? "DELETE" : String(type);
}
