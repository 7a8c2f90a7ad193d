/** Runs a release's unmodified tests of public behavior, its examples and its manual against the candidate. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import { TemporaryDirectory } from "@kvorum/testkit";
import { type Comparison, type Finding, runProgram } from "./comparison.ts";
import { buildOverlay } from "./overlay.ts";

/** Test files by package, with their paths in the release. The longest come first. */
const QUICK = {
  "testing/end-to-end": ["manual/documents", "interop/grpc-js"],
  "testing/library-tests": ["examples", "manual", "library", "library-safety", "recipes"],
  "features/limits": ["limits"],
  "features/plain-api": ["keys", "locks"],
  "features/discovery": ["consul/kv", "dns/dns", "commands/service/service"],
  "features/backup": ["commands/undelete-keys"],
};

/** A test that passes the release's extensions to a member cannot run, because their interface is internal. */
const SLOW = {
  "testing/end-to-end": [
    "chart/chart",
    "faults/command-line",
    "interop/etcd3",
    "interop/etcdctl",
    "interop/gateway",
    "monitoring/alerts",
    "monitoring/go-metrics",
    "monitoring/prometheus",
    "tls/clients",
    "v2/exchanges",
    "v2/recipes",
  ],
  "testing/test-server": ["cluster"],
  "testing/library-tests": ["broken-connections", "faults", "outages", "stale-state"],
  "features/plain-api": ["access", "cluster", "range", "timeline", "v2-keys", "watch"],
  "features/discovery": [
    "commands/agent/agent",
    "commands/agent/consul",
    "consul/access",
    "consul/catalog",
    "consul/checks",
    "consul/sessions",
    "member/api/api",
  ],
  "features/audit": ["audit", "http-routes"],
  "features/backup": ["commands/commands"],
  "features/doctor": ["commands/usage/usage"],
  "features/join": ["commands/remove"],
  "features/kubernetes": ["run"],
};

/** This test checks the release's own repository. */
const EXCLUDED = "the generated pages and blocks are up to date";
const CONCURRENCY = 2;
/** A file's tier can differ between releases. */
const TIER_SUFFIXES = [
  ".smoke",
  ".integration",
  ".alone.integration",
  ".drill",
  ".alone.drill",
  "",
];

export async function runReleasedTests(comparison: Comparison): Promise<Finding[]> {
  using directory = TemporaryDirectory.create({ name: "overlay" });
  const root = join(directory.path, "kvorum");
  buildOverlay(comparison, root);
  const pending = (comparison.isFull ? [QUICK, SLOW] : [QUICK])
    .flatMap((list) => Object.entries(list))
    .flatMap(([workspace, names]) => names.map((name) => `${workspace}/dist/${name}`));
  const findings: Finding[] = [];
  const work = async (): Promise<void> => {
    while (pending.length > 0)
      findings.push(...(await runFile(root, pending.shift()!, comparison)));
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, work));
  return findings;
}

async function runFile(root: string, name: string, { log, skip }: Comparison): Promise<Finding[]> {
  const file = TIER_SUFFIXES.map((suffix) =>
    join(root, "packages", `${name}${suffix}.test.js`),
  ).find(existsSync);
  if (file === undefined) return [{ text: `the release has no test file ${name}` }];
  const startMs = performance.now();
  const flags = [
    "--test",
    "--test-reporter=tap",
    "--test-force-exit",
    `--test-name-pattern=^(?!${EXCLUDED}|<root>|$)`,
  ];
  // With NODE_TEST_CONTEXT, a nested test runner runs nothing.
  const env = { NODE_TEST_CONTEXT: undefined, KVORUM_TEST_SERVER: undefined };
  const { status, stdout, stderr } = await runProgram(process.execPath, [...flags, file], {
    cwd: root,
    env,
  });
  const count = (outcome: string) =>
    Number(RegExp(`^# ${outcome} (\\d+)$`, "m").exec(stdout)?.[1] ?? 0);
  const seconds = Math.round((performance.now() - startMs) / 1000);
  log(`${name}: ${count("pass")} of ${count("tests")} passed in ${seconds} s`);
  for (const reason of new Set(stdout.match(/(?<= # SKIP ).*/g))) skip(`${name}: ${reason}`);
  const failures = [
    ...stdout.matchAll(/^ *not ok \d+ - (.*)\n([\s\S]*?)^ *(?:stack:|\.\.\.$)/gm),
  ].map(([, title, details]) => ({
    text: `test failed: ${title}`,
    details: title!.endsWith(".test.js") ? stdout : `${name}\n${details}`,
  }));
  if (failures.length > 0 || (status === 0 && count("tests") > 0)) return failures;
  return [{ text: `${name} did not finish`, details: stdout + stderr }];
}
