// A program of a user: compiled as ESM and as CommonJS against the installed package, and run.

import { type Entry, Etcd } from "kvorum";
import { type EmbeddedMember, startMember } from "kvorum/server";
import { startEtcd } from "kvorum/testing";

async function main(): Promise<void> {
  const url = "http://127.0.0.1:0";
  const flags = { "data-dir": "embedded", "listen-client-urls": url, "listen-peer-urls": url };
  const member: EmbeddedMember = await startMember({
    flags: { ...flags, "advertise-client-urls": url },
  });
  const etcd = new Etcd({ endpoints: member.clientUrls, timeoutMs: 60_000 });
  await etcd.put("greeting", "hello");
  const entry: Entry = (await etcd.entry("greeting"))!;
  // @ts-expect-error: the types reach the fields of answers
  const wrong: string = entry.version;
  console.log(entry.value, typeof wrong);
  etcd.close();
  await member.stop();
  const server = await startEtcd();
  console.log(server.client() instanceof Etcd);
  await server.stop();
  await startMember({ flags: { "no-such-flag": true } }).catch((error) =>
    console.log(error.message),
  );
}
void main();
