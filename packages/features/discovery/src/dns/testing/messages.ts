/** Builds queries and summarizes responses for the DNS tests. */

import { type Answer, type DecodedPacket, decode, encode, type RecordType } from "dns-packet";

export interface Response {
  readonly rcode: string;
  /** Each record as `type data`, sorted. */
  readonly answers: string[];
  readonly packet: DecodedPacket;
  readonly bytes: Buffer;
}

/** @param line - a name and optionally a type, such as `web.service.consul SRV`. */
export function queryOf(line: string, udpPayloadSize?: number): Buffer {
  const [name = "", type = "A"] = line.split(" ");
  const additionals =
    udpPayloadSize === undefined ? [] : [{ type: "OPT", name: ".", udpPayloadSize } as Answer];
  return encode({
    id: 7,
    type: "query",
    questions: [{ name, type: type as RecordType }],
    additionals,
  });
}

export function responseOf(bytes: Buffer): Response {
  const packet = decode(bytes);
  const { rcode } = packet as unknown as { rcode: string };
  return { rcode, answers: packet.answers!.map(recordText).sort(), packet, bytes };
}

export function recordText(record: Answer): string {
  switch (record.type) {
    case "SRV": {
      const { port, priority, target, weight } = record.data;
      return `SRV ${priority} ${weight} ${port} ${target}`;
    }
    case "SOA":
      return `SOA ${Object.values(record.data).join(" ")}`;
    case "OPT":
      return `OPT ${record.udpPayloadSize}`;
    default:
      return `${record.type} ${[record.data as string | Buffer[]].flat().join()}`;
  }
}
