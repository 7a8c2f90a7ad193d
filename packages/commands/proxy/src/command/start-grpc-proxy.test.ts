import assert from "node:assert/strict";
import { test } from "node:test";
import { systemClock, unreferencedTimers } from "@kvorum/http2";
import { OpensslCa, skipWithout, TemporaryDirectory } from "@kvorum/testkit";
import type { ProxyProcess } from "./process-port.ts";
import { run } from "./run.ts";

/** Starts a proxy whose port is in use, and returns its exit code and stderr. */
async function start(...flags: readonly string[]): Promise<readonly [number, string]> {
  let errors = "";
  const process: ProxyProcess = {
    terminal: {
      writeOut() {},
      writeError: (text) => {
        errors += text;
      },
    },
    environment: {},
    pid: 1,
    hostName: "here",
    clock: systemClock,
    timers: unreferencedTimers,
    listen: () => Promise.reject(new Error("taken")),
    onStop() {},
    addJsonGateway: ({ pages }) => pages,
    serveProfile: () => false,
  };
  const code = await run(["grpc-proxy", "start", ...flags], process);
  return [code, errors];
}

test("a gRPC proxy never presents a certificate that names a user to the cluster", {
  skip: skipWithout("openssl"),
}, async () => {
  using directory = TemporaryDirectory.create({ name: "proxy-certificate" });
  const authority = new OpensslCa(directory.path);
  const alternativeNames = "IP:127.0.0.1";
  const named = authority.issue({ name: "named", commonName: "root", alternativeNames });
  const nameless = authority.issue({ name: "nameless", commonName: "", alternativeNames });
  const flags = ({ cert, key }: { cert: string; key: string }): readonly string[] => [
    "--endpoints=https://127.0.0.1:1",
    `--cacert=${authority.cert}`,
    `--cert=${cert}`,
    `--key=${key}`,
  ];
  assert.deepEqual(await start(...flags(named)), [
    1,
    `cert has non empty Common Name (root): ${named.cert}\n`,
  ]);
  assert.deepEqual(await start(...flags(nameless)), [1, "taken\n"]);
  const [code, errors] = await start(...flags({ cert: named.key, key: named.key }));
  assert.equal(code, 1);
  assert.ok(errors.includes(`certificate input in ${named.key}: `), errors);
});

test("a gRPC proxy that must verify clients does not listen in plaintext", async () => {
  const [code, errors] = await start("--trusted-ca-file=ca.pem");
  assert.equal(code, 1);
  assert.match(errors, /^cannot listen on TLS .*--trusted-ca-file requires --cert-file/);
  assert.deepEqual(await start("--trusted-ca-file=ca.pem", "--auto-tls"), [1, "taken\n"]);
  assert.deepEqual(await start(), [1, "taken\n"]);
});
