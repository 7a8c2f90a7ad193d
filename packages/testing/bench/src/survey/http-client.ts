/** An HTTP/1.1 client with keep-alive. `fetch` would take more CPU time than the measured server. */

import { once } from "node:events";
import { Agent, type IncomingMessage, type OutgoingHttpHeaders, request } from "node:http";

type Body = string | Buffer | object | undefined;

export class Http {
  readonly #port: number;
  readonly #agent = new Agent({ keepAlive: true, maxFreeSockets: 4096 });

  constructor(port: number) {
    this.#port = port;
  }

  /** Resolves when the response's headers have arrived. Rejects unless the status is 2xx. */
  async open(
    method: string,
    path: string,
    body?: Body,
    headers: OutgoingHttpHeaders = {},
  ): Promise<IncomingMessage> {
    const call = request({
      host: "127.0.0.1",
      port: this.#port,
      agent: this.#agent,
      method,
      path,
      headers,
    });
    call.end(typeof body === "object" && !Buffer.isBuffer(body) ? JSON.stringify(body) : body);
    const [response] = (await once(call, "response")) as [IncomingMessage];
    // From now on, the response reports errors.
    call.on("error", () => {});
    if (response.statusCode! < 300) return response;
    throw new Error(`${method} ${path}: ${response.statusCode} ${String(await bodyOf(response))}`);
  }

  async send(...args: Parameters<Http["open"]>): Promise<Buffer> {
    return await bodyOf(await this.open(...args));
  }

  async json<Result>(...args: Parameters<Http["open"]>): Promise<Result> {
    return JSON.parse(String(await this.send(...args))) as Result;
  }

  /** Discards a response, and rejects if it is too short to be complete. A body makes it a POST. */
  async read(path: string, leastBytes: number, body?: Body): Promise<void> {
    let size = 0;
    const response = await this.open(body === undefined ? "GET" : "POST", path, body);
    response.on("data", (chunk: Buffer) => {
      size += chunk.length;
    });
    await once(response, "end");
    if (size < leastBytes) throw new Error(`${path}: only ${size} bytes`);
  }

  close(): void {
    this.#agent.destroy();
  }
}

export async function bodyOf(response: IncomingMessage): Promise<Buffer> {
  const chunks: Buffer[] = [];
  await once(
    response.on("data", (chunk: Buffer) => chunks.push(chunk)),
    "end",
  );
  return Buffer.concat(chunks);
}

/** Reads a stream until `marker` has occurred `count` times. */
export async function awaitMarkers(
  stream: AsyncIterable<Buffer>,
  marker: string,
  count: number,
): Promise<void> {
  let missing = count;
  let tail = "";
  for await (const chunk of stream) {
    const text = tail + chunk.toString("latin1");
    for (let at = text.indexOf(marker); at >= 0; at = text.indexOf(marker, at + marker.length))
      missing--;
    if (missing <= 0) return;
    tail = text.slice(1 - marker.length);
  }
  throw new Error(`the stream ended ${missing} events early`);
}
