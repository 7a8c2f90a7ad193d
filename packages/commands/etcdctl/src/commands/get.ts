import { badArguments, type CommandCall } from "@kvorum/command-kit";
import type { Init, etcdserverpb as pb } from "@kvorum/proto";
import { type Client, kv } from "@kvorum/transport";
import { decodeLazyRange } from "../lazy-range.ts";
import { rangeRequest } from "../operations.ts";
import { getRendering } from "../render/kv.ts";
import { withClient } from "../session.ts";

/** `get <key> [range_end]` */
export async function run(call: CommandCall): Promise<number> {
  const { args, flags } = call;
  const request = rangeRequest(args, flags);
  return await withClient(call, async (session, client, options) => {
    const isPlain = !["stream", "count-only", "print-value-only"].some((name) => flags.bool(name));
    if (session.format === "protobuf" && isPlain) {
      const encodedRange = { ...kv.range, decode: (bytes: Uint8Array) => bytes };
      session.terminal.writeOut(await client.unary(encodedRange, request, options));
      return;
    }
    const response = flags.bool("stream")
      ? await rangeStream(client, request, options)
      : await client.unary({ ...kv.range, decode: decodeLazyRange }, request, options);
    if (flags.bool("count-only") && session.format !== "fields") {
      throw badArguments("--count-only is only for `--write-out=fields`");
    }
    const valueOnly = flags.bool("print-value-only");
    if (valueOnly && session.format !== "simple") {
      throw badArguments("print-value-only is only for `--write-out=simple`");
    }
    session.display(getRendering(response, { isHex: session.isHex, valueOnly }));
  });
}

/** Merges the chunks of a streamed range. The last chunk carries `header`, `more` and `count`. */
async function rangeStream(
  client: Client,
  request: Init<pb.RangeRequest>,
  options: { timeoutMs: number },
): Promise<pb.RangeResponse> {
  const stream = await client.stream(kv.rangeStream, options);
  stream.send(request);
  stream.halfClose();
  const whole: pb.RangeResponse = { header: null, kvs: [], more: false, count: 0 };
  for await (const { rangeResponse } of stream) {
    if (rangeResponse === null) continue;
    for (const kv of rangeResponse.kvs) whole.kvs.push(kv);
    whole.header = rangeResponse.header ?? whole.header;
    whole.more = rangeResponse.more;
    whole.count = rangeResponse.count;
  }
  return whole;
}
