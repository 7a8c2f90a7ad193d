/** The cost of schemas, of revoking a key, and of comparing the members' keys at startup. */

import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { connect, createSecureContext } from "node:tls";
import { freePorts, OpensslCa } from "@kvorum/testkit";
import { kv } from "@kvorum/transport";
import { openFilesLimit } from "../../process-usage.ts";
import { bytes, keyOf, repeat, VALUE } from "../loops.ts";
import type { Side } from "../side.ts";
import type { Suite } from "../suite.ts";

/** Whether this release has a `kvorum` subcommand. */
const hasCommand = async (side: Side, parent: readonly string[], name: string): Promise<boolean> =>
  RegExp(`^\\s+(${parent.join(" ")} )?${name}\\b`, "m").test(
    readFileSync(await side.run("kvorum", [...parent, "--help"]), "utf8"),
  );

const SCHEMA = {
  type: "object",
  required: ["host", "port"],
  properties: { host: { type: "string" }, port: { type: "integer" }, note: { type: "string" } },
  additionalProperties: false,
};

/** The peer stores the same values without validating them. */
const schemas: Suite = {
  name: "schemas",
  async start(side) {
    if (side.isKvorum && !(await hasCommand(side, [], "schema"))) return null;
    const { grpc, endpoint } = await side.serve();
    writeFileSync(side.path("schema.json"), JSON.stringify(SCHEMA));
    if (side.isKvorum)
      await side.run("kvorum", ["schema", "set", "config/", side.path("schema.json"), endpoint]);
    const value = bytes(JSON.stringify({ host: "db1", port: 5432, note: String(VALUE) }));
    return (t) => {
      const size = t.size(3000);
      return t.time("put under a schema", { size }, () =>
        repeat(size, 100, (i) =>
          grpc.send(kv.put, { key: bytes(keyOf(`config/${t.label}/`, i)), value }),
        ),
      );
    };
  },
};

const revocation: Suite = {
  name: "revocation",
  isAlwaysCold: true,
  hasNoPeer: true,
  async start(side) {
    if (!(await hasCommand(side, ["cert"], "revoke"))) return null;
    const ca = new OpensslCa(side.path(""));
    const issue = (name: string) =>
      ca.issue({ name, commonName: name, alternativeNames: "IP:127.0.0.1" });
    const [server, admin] = [issue("server"), issue("admin")];
    const [port] = await freePorts(1);
    const url = `https://127.0.0.1:${port}`;
    const tlsFlags = [
      `--cert-file=${server.cert}`,
      `--key-file=${server.key}`,
      `--trusted-ca-file=${ca.cert}`,
    ];
    await side.serve([...tlsFlags, "--client-cert-auth"], { furtherClientUrls: [url] });
    const adminFlags = [
      `--endpoints=${url}`,
      `--cacert=${ca.cert}`,
      `--cert=${admin.cert}`,
      `--key=${admin.key}`,
    ];
    return async (t) => {
      const size = t.size(1000);
      if (openFilesLimit() < size + 1000)
        throw new Error(`ulimit -n must be at least ${size + 1000}`);
      const leaked = issue(t.label);
      const secureContext = createSecureContext({
        ca: readFileSync(ca.cert),
        cert: readFileSync(leaked.cert),
        key: readFileSync(leaked.key),
      });
      const closes: Promise<unknown>[] = [];
      await t.prepare(() =>
        repeat(size, 32, async () => {
          const socket = connect({ host: "127.0.0.1", port: port!, secureContext });
          closes.push(new Promise((resolve) => socket.on("close", resolve)));
          socket.write("GET /version HTTP/1.1\r\nHost: localhost\r\n\r\n");
          await once(socket, "data");
          // The member may reset the connection.
          socket.on("error", () => {}).resume();
        }),
      );
      await t.time("kvorum cert revoke, with open connections", { size }, async () => {
        await side.run("kvorum", ["cert", "revoke", leaked.cert, ...adminFlags]);
        await Promise.all(closes);
      });
    };
  },
};

/** The CPU time of the restarted member counts. The peer is asked for its own comparison. */
const comparison: Suite = {
  name: "startup comparison",
  isAlwaysCold: true,
  async start(side) {
    const cluster = await side.site.startCluster(
      side.isKvorum ? [] : ["--feature-gates=InitialCorruptCheck=true"],
    );
    const grpc = await side.connect(Number(new URL((await cluster.leader()).clientUrl).port));
    return async (t) => {
      const size = t.size(20_480);
      const stored = await grpc.count("key/");
      await grpc.fill("key/", size - stored, VALUE, stored);
      const follower = (await cluster.followers())[0]!;
      const client = await side.connect(Number(new URL(follower.clientUrl).port));
      // A linearizable read waits until the follower has applied every write.
      await client.revision();
      await follower.stop();
      await t.time("restart with a comparison of keys", { size }, async () => {
        follower.launch();
        await follower.serving();
        side.addUsageOf(follower.pid!);
      });
    };
  },
};

export const safeguardSuites: readonly Suite[] = [schemas, revocation, comparison];
