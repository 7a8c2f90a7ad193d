/** Builds and runs the clients in packages/testing/testkit/peers that send a burst. */

import { execFile } from "node:child_process";
import { homedir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { endInput, repositoryRoot } from "@kvorum/testkit";
import type { BurstClient } from "./burst.ts";

const run = promisify(execFile);
const PEERS = join(repositoryRoot, "packages/testing/testkit/peers");
const CACHE = join(
  process.env["XDG_CACHE_HOME"] || join(homedir(), ".cache"),
  "kvorum-peers-bursts",
);

/** `build` runs at the first burst, and returns the client's command. */
function externalClient(build: () => Promise<readonly [string, ...string[]]>): BurstClient {
  let command: ReturnType<typeof build> | undefined;
  return async ({ operation, count, bytes, cancelEvery, watches }, target) => {
    const [program, ...args] = await (command ??= build());
    const burst = [target.url, target.caFile, operation, count, bytes, cancelEvery, watches];
    const running = run(program, [...args, ...burst.map(String)], {
      signal: target.signal,
      maxBuffer: 1 << 26,
    });
    running.child.stdout!.once("data", () => {
      target.ready();
      endInput(running.child, "\n");
    });
    return (await running).stdout.split("\n").slice(1, -1);
  };
}

export const goClient = externalClient(async () => {
  const program = join(CACHE, "go-burst");
  await run("go", [
    "build",
    "-C",
    join(PEERS, "go-client"),
    "-buildvcs=false",
    "-o",
    program,
    "./burst",
  ]);
  return [program];
});

export const jetcdClient = externalClient(async () => {
  const output = join(CACHE, "jetcd");
  const project = ["--quiet", "--file", join(PEERS, "jetcd/pom.xml"), `-Doutput=${output}`];
  await run("mvn", [...project, "compile", "dependency:copy-dependencies"]);
  const classPath = `${output}/classes:${output}/dependency/*`;
  return ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", classPath, "Burst"];
});

export const grpcioClient = externalClient(async () => {
  const environment = join(CACHE, "python");
  await run("python3", ["-m", "venv", environment]);
  await run(join(environment, "bin/pip"), ["install", "--quiet", "grpcio==1.86.1"]);
  return [join(environment, "bin/python"), join(PEERS, "grpcio/burst.py")];
});
