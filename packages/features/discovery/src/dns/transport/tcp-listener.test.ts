import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { type TestContext, test } from "node:test";
import { setImmediate as nextIteration } from "node:timers/promises";
import { FakeTime, until } from "@kvorum/base/testing";
import { MAX_TCP_CONNECTIONS_PER_CLIENT, TCP_IDLE_MS } from "../limits.ts";
import { frame } from "./listener.ts";
import { listenTcp, TcpConnections, type TcpListenerOptions } from "./tcp-listener.ts";

/** By default, the server echoes each message that is not empty. */
async function start(t: TestContext, options: Partial<TcpListenerOptions> = {}) {
  const time = new FakeTime();
  const connections = new TcpConnections(() => {});
  const listener = await listenTcp({
    host: "127.0.0.1",
    port: 0,
    respond: (message) => (message.length === 0 ? null : message),
    onDropped() {},
    isAllowed: () => true,
    connections,
    timers: time,
    async runSliced(job) {
      while (job.next().done !== true) await nextIteration();
    },
    ...options,
  });
  t.after(() => listener.close());
  const open = async (): Promise<Socket> => {
    const socket = connect({ host: "127.0.0.1", port: listener.port, noDelay: true }).on(
      "error",
      () => {},
    );
    t.after(() => socket.destroy());
    await once(socket, "connect");
    return socket;
  };
  return { time, connections, open };
}

const closed = (socket: Socket) => new Promise((resolve) => socket.resume().once("close", resolve));

async function exchange(socket: Socket): Promise<void> {
  socket.write(frame(Buffer.from("query")));
  await once(socket, "data");
}

test("pipelined queries are answered in order, however they are split, even after a half-close", async (t) => {
  const { open } = await start(t);
  const stream = Buffer.concat(
    Array.from({ length: 50 }, (_, index) => frame(Buffer.alloc(index + 1, index))),
  );
  for (const chunkBytes of [1, 7, stream.length]) {
    const socket = await open();
    for (let offset = 0; offset < stream.length; offset += chunkBytes) {
      socket.write(stream.subarray(offset, offset + chunkBytes));
      await nextIteration();
    }
    socket.end(Uint8Array.of(0, 9, 1));
    assert.deepEqual(Buffer.concat(await socket.toArray()), stream);
  }
});

test("only a complete query resets the idle timeout", async (t) => {
  const { connections, open, time } = await start(t);
  const socket = await open();
  await exchange(socket);
  time.advance(TCP_IDLE_MS - 1);
  await exchange(socket);
  time.advance(TCP_IDLE_MS - 1);
  assert.equal(connections.size, 1);
  socket.write(Uint8Array.of(0, 9, 1));
  await nextIteration();
  time.advance(1);
  await closed(socket);
});

test("a client that does not read stops being served, and is resumed when it does", async (t) => {
  let count = 0;
  const respond = (): Buffer => {
    count++;
    return Buffer.alloc(65_535);
  };
  const { open } = await start(t, { respond });
  const socket = await open();
  socket.end(Buffer.concat(Array.from({ length: 1000 }, () => frame(Buffer.from("q")))));
  await until(() => count > 0);
  for (let iteration = 0; iteration < 2000; iteration++) await nextIteration();
  assert.ok(count < 500, `${count} responses are buffered`);
  let bytes = 0;
  for await (const chunk of socket) bytes += (chunk as Buffer).length;
  assert.equal(bytes, 1000 * 65_537);
});

test("at the connection limit, the connection that has been idle longest is closed", async (t) => {
  const { connections, open } = await start(t);
  const sockets: Socket[] = [];
  while (sockets.length < MAX_TCP_CONNECTIONS_PER_CLIENT) sockets.push(await open());
  await until(() => connections.size === sockets.length);
  await exchange(sockets[0]!);
  const evicted = closed(sockets[1]!);
  await exchange(await open());
  await evicted;
  await exchange(sockets[0]!);
  assert.equal(connections.size, MAX_TCP_CONNECTIONS_PER_CLIENT);
});

test("a client that is not allowed, or that sends something other than a query, is disconnected", async (t) => {
  await closed(await (await start(t, { isAllowed: () => false })).open());
  const socket = await (await start(t)).open();
  socket.write(Uint8Array.of(0, 0));
  await closed(socket);
});
