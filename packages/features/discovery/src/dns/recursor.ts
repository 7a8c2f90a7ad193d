/** Resolves names outside the served zones through the servers in `--dns-recursor`. */

import { decode, encode, type OptAnswer, RECURSION_DESIRED } from "dns-packet";
import { ADVERTISED_UDP_BYTES } from "./limits.ts";
import type { Forwarder } from "./transport/forwarder.ts";
import { parseQuery } from "./wire/query.ts";
import { addressRecord, type DnsRecord } from "./wire/records.ts";
import { isTruncated, rcodeOf } from "./wire/response-writer.ts";

export type Upstream = Pick<Forwarder, "forward">;

/**
 * Returns the addresses of `name`, without the CNAME records that lead to them. Returns null if the
 * lookup fails.
 */
export async function resolveAddresses(
  upstream: Upstream,
  name: string,
  type: "A" | "AAAA",
  client: string,
): Promise<DnsRecord[] | null> {
  const opt = { type: "OPT", name: ".", udpPayloadSize: ADVERTISED_UDP_BYTES } as OptAnswer;
  const query = parseQuery(
    encode({ flags: RECURSION_DESIRED, questions: [{ name, type }], additionals: [opt] }),
  )!;
  let response = await upstream.forward(query, "udp", client);
  if (response !== null && isTruncated(response))
    response = await upstream.forward(query, "tcp", client);
  if (response === null || !["NOERROR", "NXDOMAIN"].includes(rcodeOf(response))) return null;
  try {
    const answers = decode(response).answers!.filter((answer) => answer.type !== "OPT");
    const ttl = Math.min(...answers.map((answer) => answer.ttl ?? 0));
    return answers.flatMap((answer) =>
      answer.type === type ? [addressRecord(answer.data as string, ttl)] : [],
    );
  } catch {
    // The library throws for a malformed response, which is a failed lookup.
    return null;
  }
}
