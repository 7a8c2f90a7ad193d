/** A scriptable UDP DNS server for tests. It can respond late, incorrectly, or not at all. */

import { createSocket, type RemoteInfo, type Socket } from "node:dgram";
import { isIP } from "node:net";

/**
 * Decides the response for a name: its addresses, an empty list for NXDOMAIN, or null for no
 * response. Called once per address family. For an SRV query, the entries are `host:port`.
 */
export type NameScript = (
  name: string,
) => readonly string[] | null | Promise<readonly string[] | null>;

const HEADER_BYTES = 12;
const TYPE_A = 1;
const TYPE_AAAA = 28;
const TYPE_SRV = 33;
const NO_SUCH_NAME = 3;

export class NameServer {
  /** May be changed at any time. */
  script: NameScript;
  /** The queried names, in order. A name appears twice if both address families were queried. */
  readonly questions: string[] = [];
  readonly #socket: Socket;
  #isClosed = false;

  private constructor(socket: Socket, script: NameScript) {
    this.#socket = socket;
    this.script = script;
    socket.on("message", (message, from) => void this.#respond(message, from));
  }

  static async listen(
    script: NameScript,
    place: { readonly host?: string; readonly port?: number } = {},
  ): Promise<NameServer> {
    const socket = createSocket("udp4");
    await new Promise<void>((resolve, reject) => {
      socket.once("error", reject);
      socket.bind(place.port ?? 0, place.host ?? "127.0.0.1", resolve);
    });
    return new NameServer(socket, script);
  }

  /** The server's `host:port`, in the format that resolvers accept. */
  get address(): string {
    const { address, port } = this.#socket.address();
    return `${address}:${port}`;
  }

  close(): Promise<void> {
    this.#isClosed = true;
    return new Promise((resolve) => this.#socket.close(() => resolve()));
  }

  async #respond(message: Buffer, from: RemoteInfo): Promise<void> {
    const labels: string[] = [];
    let end = HEADER_BYTES;
    while (message[end]! > 0) {
      labels.push(message.toString("latin1", end + 1, end + 1 + message[end]!));
      end += 1 + message[end]!;
    }
    const type = message.readUInt16BE(end + 1);
    const question = message.subarray(HEADER_BYTES, end + 5);
    const name = labels.join(".");
    this.questions.push(name);
    const addresses = await this.script(name);
    if (addresses === null || this.#isClosed) return;
    const records = addresses
      .filter((address) => type === TYPE_SRV || type === (isIP(address) === 6 ? TYPE_AAAA : TYPE_A))
      .map((address) => addressRecord(address, type));
    const header = Buffer.alloc(HEADER_BYTES);
    message.copy(header, 0, 0, 2);
    header.writeUInt16BE(0x8180 | (addresses.length === 0 ? NO_SUCH_NAME : 0), 2);
    header.writeUInt16BE(1, 4);
    header.writeUInt16BE(records.length, 6);
    const response = Buffer.concat([header, question, ...records]);
    this.#socket.send(response, from.port, from.address);
  }
}

function addressRecord(address: string, type: number): Buffer {
  const data = recordData(address, type);
  const record = Buffer.alloc(12);
  // A compression pointer to the name in the question.
  record.writeUInt16BE(0xc000 | HEADER_BYTES, 0);
  record.writeUInt16BE(type, 2);
  record.writeUInt16BE(1, 4);
  record.writeUInt16BE(data.length, 10);
  return Buffer.concat([record, data]);
}

function recordData(entry: string, type: number): Buffer {
  if (type === TYPE_A) return Buffer.from(entry.split(".").map(Number));
  if (type === TYPE_AAAA) return ipv6Bytes(entry);
  const [host, port] = entry.split(":");
  // Priority and weight are 0.
  const fields = Buffer.alloc(6);
  fields.writeUInt16BE(Number(port), 4);
  const labels = [...host!.split("."), ""].map(
    (label) => String.fromCharCode(label.length) + label,
  );
  return Buffer.concat([fields, Buffer.from(labels.join(""), "latin1")]);
}

function ipv6Bytes(address: string): Buffer {
  const [head, tail] = address.split("::").map((part) => part.split(":").filter(Boolean));
  const zeros = tail === undefined ? 0 : 8 - head!.length - tail.length;
  const groups = [...head!, ...Array<string>(zeros).fill("0"), ...(tail ?? [])];
  const bytes = Buffer.alloc(16);
  for (const [i, group] of groups.entries()) bytes.writeUInt16BE(Number.parseInt(group, 16), 2 * i);
  return bytes;
}
