/**
 * Replays the recorded gateway scenario of etcd 3.7.1 against a running member, and compares curl's
 * output byte for byte.
 */

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { recordedCommands } from "@kvorum/base/testing";
import { startServer } from "./server.ts";
import { testConfig, testLogger } from "./testing/test-server.ts";

interface GoldenLine {
  readonly n: number;
  readonly cmd: string;
  readonly stdout?: string | null;
  readonly exit?: number;
  readonly recorded?: boolean;
  readonly unstable?: boolean;
}

/**
 * Masks server-chosen lease IDs and numbers that vary between runs, including the database hash.
 * Also strips carriage returns, which were not recorded.
 */
function normalised(text: string, command: string): string {
  if (/\/maintenance\/hash /.test(command)) return text.replace(/"hash":\d+/, '"hash":<n>');
  return text
    .replaceAll("\r\n", "\n")
    .replace(/"ID":"7\d{18}"/g, '"ID":"<lease>"')
    .replace(/"(dbSize|dbSizeInUse|raftIndex|raftAppliedIndex)":"\d+"/g, '"$1":"<n>"');
}

/**
 * A lease's remaining TTL depends on real time, so accept any TTL that is at most `elapsedMs` below
 * the granted TTL.
 */
function withoutElapsedTtl(text: string, elapsedMs: number): string {
  return text.replace(/"TTL":"(\d+)","grantedTTL":"(\d+)"/g, (fields, remaining, granted) => {
    const spent = Number(granted) - Number(remaining);
    const isPlausible = spent >= 1 && spent <= Math.ceil(elapsedMs / 1000);
    return isPlausible ? `"TTL":"<remaining>","grantedTTL":"${granted}"` : fields;
  });
}

function runShell(command: string, cwd: string): Promise<{ stdout: string; exit: number }> {
  return new Promise((resolve, reject) => {
    const shell = spawn("bash", ["-c", command], { cwd, stdio: ["ignore", "pipe", "ignore"] });
    const chunks: Buffer[] = [];
    shell.stdout.on("data", (chunk: Buffer) => chunks.push(chunk));
    shell.on("error", reject);
    shell.on("close", (code) =>
      resolve({ stdout: Buffer.concat(chunks).toString("utf8"), exit: code ?? -1 }),
    );
  });
}

const missing = spawnSync("curl", ["--version"]).error !== undefined && "curl is not installed";

test("the gateway responds to the recorded scenario as etcd 3.7.1 does", {
  skip: missing,
}, async (t) => {
  const directory = mkdtempSync(join(tmpdir(), "kvorum-gateway-"));
  const config = testConfig({
    dataDir: join(directory, "data"),
    // 3.7 has no v2 API, and allows every origin.
    flags: ["--advertise-client-urls=http://localhost:2379", "--enable-v2=false", "--cors=*"],
  });
  const server = await startServer(config, testLogger());
  try {
    const lines = recordedCommands("gateway") as GoldenLine[];
    const startMs = performance.now();
    let checked = 0;
    const different: string[] = [];
    for (const line of lines) {
      const command = line.cmd.replaceAll("127.0.0.1:2379", `127.0.0.1:${server.clientPorts[0]}`);
      const { stdout, exit } = await runShell(command, directory);
      if (line.recorded === false || line.unstable || typeof line.stdout !== "string") continue;
      checked++;
      const comparable = (output: string): string =>
        withoutElapsedTtl(normalised(output, line.cmd), performance.now() - startMs);
      const actual = `${comparable(stdout)}\nexit ${exit}`;
      const expected = `${comparable(line.stdout)}\nexit ${line.exit}`;
      if (actual !== expected) {
        different.push(`line ${line.n}: ${line.cmd}\n${actual}\ninstead of\n${expected}`);
      }
    }
    t.diagnostic(`${checked} lines compared`);
    assert.deepEqual(different, []);
    assert.ok(checked >= 90, `only ${checked} lines were compared`);
  } finally {
    await server.stop();
    rmSync(directory, { recursive: true, force: true });
  }
});
