// A DNS server that resolves a service name to its registered instances.
//
//   terminal 1:  node examples/service-registration/main.mjs serve api 10.0.0.1:80
//   terminal 2:  node examples/names-for-services/main.mjs 5353
//   terminal 3:  dig +short -p 5353 @127.0.0.1 api

import { createSocket } from "node:dgram";
import { once } from "node:events";
import { ServiceRegistry } from "kvorum";
import { run } from "../run.mjs";

export async function main({ etcd, args: [port = "5353"], print, signal }) {
  const registry = new ServiceRegistry(etcd);
  const socket = createSocket("udp4");
  socket.on("message", async (query, { port, address }) => {
    const name = nameOf(query);
    const instances = await registry.instances(name);
    const hosts = instances.map((instance) => instance.address.split(":")[0]);
    socket.send(respond(query, hosts), port, address);
  });
  socket.bind(Number(port), "127.0.0.1");
  await once(socket, "listening");
  print("port", socket.address().port);
  await once(signal, "abort");
  socket.close();
}

/** Returns the service name, which is the first label of the DNS question. */
const nameOf = (query) => query.toString("latin1", 13, 13 + query[12]);

/** Builds a response: the question, followed by an A record per host (RFC 1035, section 4). */
function respond(query, hosts) {
  const question = query.subarray(12, query.indexOf(0, 12) + 5);
  const header = Buffer.from(query.subarray(0, 12));
  header.writeUInt16BE(0x8180 + (hosts.length === 0 ? 3 : 0), 2);
  header.writeUInt16BE(hosts.length, 6);
  header.writeUInt32BE(0, 8);
  const records = hosts.map((host) =>
    Buffer.from([0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 5, 0, 4, ...host.split(".").map(Number)]),
  );
  return Buffer.concat([header, question, ...records]);
}

run(import.meta, main);
