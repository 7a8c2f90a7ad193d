import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { type TestContext, test } from "node:test";
import { chunksTo, DirectWriter } from "./socket-io.ts";

async function connection(context: TestContext) {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const chunks: Uint8Array[] = [];
  const { port } = server.address() as AddressInfo;
  const reader = connect({ port, host: "127.0.0.1", onread: chunksTo((one) => chunks.push(one)) });
  const [socket] = (await once(server, "connection")) as [Socket];
  context.after(() => {
    reader.destroy();
    socket.destroy();
    server.close();
  });
  return { socket, reader, chunks, writer: new DirectWriter(socket) };
}

test("chunks of any length are not overwritten by later reads", () => {
  const chunks: Uint8Array[] = [];
  const onread = chunksTo((chunk) => chunks.push(chunk));
  const buffer = onread.buffer as Uint8Array;
  const lengths = [1, 2047, 2048, 1, 2049, 2048, 2048, 65_536, 7];
  for (const [i, length] of lengths.entries()) onread.callback(length, buffer.fill(i));
  assert.deepEqual(
    chunks,
    lengths.map((length, i) => new Uint8Array(length).fill(i)),
  );
});

test("bytes that the kernel does not accept go through the stream, and later writes stay in order", async (context) => {
  const { socket, reader, chunks, writer } = await connection(context);
  const block = Buffer.alloc(100_000, "abcdefg");
  const sent: Uint8Array[] = [];
  for (let count = 1; count > 0; sent.push(block.subarray(3, 3 + count))) {
    count = writer.write(block, 3, block.length - 3);
  }
  assert.ok(sent.length > 1);
  socket.cork();
  socket.write("the rest");
  const sentBytes = Buffer.concat(sent).length;
  while (reader.bytesRead < sentBytes) await new Promise((resolve) => setImmediate(resolve));
  assert.equal(writer.write(block, 0, 1), 0);
  socket.end();
  await once(reader, "end");
  assert.ok(Buffer.concat(chunks).equals(Buffer.concat([...sent, Buffer.from("the rest")])));
});

test("DirectWriter never bypasses TLS or writes to a closed socket's descriptor", async (context) => {
  const { socket, writer } = await connection(context);
  const bytes = Buffer.from("secret");
  assert.equal(new DirectWriter(Object.assign(socket, { encrypted: true })).write(bytes, 0, 6), 0);
  socket.destroy();
  // A new connection reuses the freed file descriptors.
  await connection(context);
  assert.equal(writer.write(bytes, 0, 6), 0);
});
