import { createServer } from "node:http";
import { HttpTransport, type HttpTransportOptions } from "@kvorum/peer";
import { raftpb } from "@kvorum/proto";

/** Sends a vote request between two members. `received` resolves when it is delivered. */
export async function example(
  one: HttpTransportOptions,
  other: HttpTransportOptions,
  received: Promise<void>,
): Promise<void> {
  const [candidate, voter] = [new HttpTransport(one), new HttpTransport(other)];
  const server = createServer((request, response) => {
    if (!voter.handle(request, response)) response.writeHead(404).end();
  });
  server.requestTimeout = 0; // Streams and snapshots have no time limit.
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const { port } = server.address() as { port: number };
  candidate.addPeer(other.localId, [`http://127.0.0.1:${port}`]);
  const vote = { type: raftpb.MessageType.MsgVote, from: one.localId, to: other.localId };
  candidate.send([{ ...raftpb.createMessage(), ...vote }]); // Once per loop iteration.
  await received;
  await Promise.all([candidate.stop(), voter.stop()]); // Before closing the server.
  server.close();
}
