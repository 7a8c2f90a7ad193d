/**
 * The flooding caller of flood.ts. It sends the next request as soon as one succeeds or fails, until
 * the thread is terminated, and posts a message once it is running.
 */

import { parentPort, workerData } from "node:worker_threads";
import { etcdserverpb } from "@kvorum/proto";
import { RawConnection } from "@kvorum/testkit";

export interface FloodOptions {
  readonly port: number;
  readonly kind: "puts" | "large ranges" | "new watches";
  /** The number of requests in flight. */
  readonly concurrency: number;
}

const CONNECTIONS = 10;
const { port, kind, concurrency } = workerData as FloodOptions;
const range = { key: Buffer.from("range/"), rangeEnd: Buffer.from("range0") };

function repeatCall(connection: RawConnection, method: string, request: Uint8Array): void {
  const template = connection.template(`/etcdserverpb.KV/${method}`);
  const send = (): void => void connection.unary(template, request, { message() {}, ended: send });
  send();
}

function repeatWatch(connection: RawConnection): void {
  const request = etcdserverpb.encodeWatchRequest({ createRequest: range });
  const send = (): void => connection.send(stream, request, { endStream: false });
  const template = connection.template("/etcdserverpb.Watch/Watch");
  const stream: number = connection.open(template, { message: send, ended() {} });
  send();
}

const connections = await Promise.all(
  Array.from({ length: CONNECTIONS }, () => RawConnection.connect({ port })),
);
for (let i = 0; i < concurrency; i++) {
  const connection = connections[i % CONNECTIONS]!;
  const put = { key: Buffer.from(`flood/${i}`), value: Buffer.alloc(1000) };
  if (kind === "puts") repeatCall(connection, "Put", etcdserverpb.encodePutRequest(put));
  else if (kind === "new watches") repeatWatch(connection);
  else repeatCall(connection, "Range", etcdserverpb.encodeRangeRequest(range));
}
parentPort!.postMessage(null);
