/**
 * The server binaries that cluster members run. Tests refer to them as "go" (3.4 by default),
 * "go-3.7" and "kvorum", so that one test can run on both uniform and mixed clusters. If a binary is
 * missing, the test is skipped and the reason is reported.
 */

import {
  etcd37Server,
  goServer,
  kvorumServer,
  referenceServer,
  type ServerCommand,
} from "../process/server-command.ts";

export type ProgramKind = "go" | "go-3.7" | "kvorum";

/** Returns Go etcd 3.4 or the release that KVORUM_GO_RELEASE selects, or why it is unavailable. */
function selectedGoServer(): ServerCommand | string {
  const minor = process.env["KVORUM_GO_RELEASE"] || "3.4";
  if (minor === "3.4") return referenceServer() ?? "not on PATH: etcd of Go etcd 3.4";
  if (minor !== "3.5" && minor !== "3.6" && minor !== "3.7") {
    throw new Error(`KVORUM_GO_RELEASE must be 3.4, 3.5, 3.6 or 3.7, not ${minor}`);
  }
  return goServer(minor) ?? `not on PATH: etcd-${minor}`;
}

/** Returns the command for this kind of server, or the reason why it is unavailable. */
export function clusterProgram(kind: ProgramKind): ServerCommand | string {
  if (kind === "go") return selectedGoServer();
  if (kind === "go-3.7") return etcd37Server() ?? "not on PATH: etcd-3.7";
  return kvorumServer() ?? "the commands are not built: npm run build";
}

/**
 * Returns the server kinds that a test should run. With KVORUM_TEST_SERVER=reference, every member
 * runs Go etcd instead, which validates the test itself.
 */
export function kindsUnderTest(kinds: readonly ProgramKind[]): readonly ProgramKind[] {
  return process.env["KVORUM_TEST_SERVER"] === "reference" ? kinds.map(() => "go") : kinds;
}

/**
 * Returns one command per kind.
 * @throws Error with the reason if a binary is unavailable.
 */
export function clusterPrograms(kinds: readonly ProgramKind[]): ServerCommand[] {
  return kinds.map((kind) => {
    const program = clusterProgram(kind);
    if (typeof program === "string") throw new Error(program);
    return program;
  });
}

/** Returns the `skip` option for a test that needs these server kinds. */
export function skipWithoutPrograms(kinds: readonly ProgramKind[]): string | false {
  for (const kind of kinds) {
    const program = clusterProgram(kind);
    if (typeof program === "string") return program;
  }
  return false;
}
