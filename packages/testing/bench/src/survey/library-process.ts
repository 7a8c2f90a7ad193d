/**
 * Holds one client library, and runs the cases that its parent names. An error exits the process.
 * Arguments: the member's endpoint, and the root of a Kvorum build. Without a root, it uses `etcd3`.
 */

import { createRequire } from "node:module";
import { join } from "node:path";
import type * as Library from "@kvorum/library";
import { type Input, type LibraryCase, libraryCases } from "./library-cases.ts";

type Run = (job: LibraryCase, input: Input) => Promise<unknown>;

async function connect(endpoint: string, root: string | undefined): Promise<Run> {
  if (root === undefined) {
    const { Etcd3 } = await import("etcd3");
    const grpcOptions = { "grpc.max_receive_message_length": -1, "grpc.enable_http_proxy": 0 };
    const peer = new Etcd3({ hosts: endpoint, grpcOptions });
    return (job, input) => job.peer!(peer, input);
  }
  const library = createRequire(join(root, "package.json"))("kvorum") as typeof Library;
  const etcd = new library.Etcd({ endpoints: endpoint, timeoutMs: 60_000 });
  return (job, input) => job.ours(etcd, input, library);
}

const run = await connect(process.argv[2]!, process.argv[3]);
process.on("message", ({ name, input }: { name: string; input: Input }) => {
  void run(libraryCases[name]!, input).then(() => process.send!("done"));
});
process.on("disconnect", () => process.exit());
process.send!("ready");
