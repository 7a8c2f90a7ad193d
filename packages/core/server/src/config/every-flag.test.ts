/**
 * Checks that every flag, environment variable and configuration file key takes effect, is
 * rejected, or logs a warning. No setting may be silently ignored.
 *
 * Usage is determined by searching the source. A property that only the configuration code mentions
 * is considered unused.
 */

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { parseArguments } from "./command-line.ts";
import { parseConfigFile } from "./config-file.ts";
import type { SettingsDraft } from "./draft.ts";
import { applyEnvironment } from "./environment.ts";
import { type FeatureGate, featureGates, gatesWithoutEffect } from "./feature-gates.ts";
import type { FlagKind } from "./flag-kinds.ts";
import { environmentName, type FlagName, flagNames, serverFlags } from "./flags.ts";
import { toServerConfig } from "./server-config.ts";
import { unsupportedRejection } from "./unsupported.ts";

const packages = fileURLToPath(new URL("../../../..", import.meta.url));

/**
 * Returns the source code of the named packages. Excludes tests and `carriers`, the modules that
 * only pass settings along.
 */
function sourceOf(names: readonly string[], carriers: readonly string[]): string {
  const read = (folder: string): string =>
    readdirSync(folder, { withFileTypes: true })
      .map((entry) => {
        const path = join(folder, entry.name);
        if (entry.isDirectory()) return entry.name === "testing" ? "" : read(path);
        const isCarrier = carriers.includes(entry.name) || !/(?<!\.test)\.ts$/.test(entry.name);
        return isCarrier ? "" : readFileSync(path, "utf8");
      })
      .join("\n");
  return names.map((name) => read(join(packages, name, "src"))).join("\n");
}

const users = sourceOf(
  ["core/server", "features/pprof", "features/tracing", "commands/etcd", "commands/proxy"],
  ["server-config.ts", "settings-log.ts", "member-settings.ts", "flags.ts", "feature-gates.ts"],
);
const member = sourceOf(["core/member"], ["member-options.ts"]);
const handedOn = readFileSync(join(packages, "core/server/src/member/member-settings.ts"), "utf8");

const mentions = (source: string, word: string): boolean =>
  new RegExp(`\\b${word}\\b`).test(source);

/** Whether any code uses `config.<path>`. */
function isUsed(path: string): boolean {
  const name = path.split(".").at(-1)!;
  if (mentions(users, name)) return true;
  for (const [, key, value] of handedOn.matchAll(/(\w+): ([^\n]*)/g)) {
    if (mentions(value!, name) && mentions(member, key!)) return true;
  }
  // The setting may also be read by a function that derives a policy from it.
  return new RegExp(`function [^]*config\\.${name}`).test(handedOn);
}

/** A non-default value for each kind of flag, in command-line syntax. */
const samples: { readonly [K in FlagKind]?: string } = {
  boolean: "true",
  uint: "7",
  uint32: "7",
  uint64: "7",
  int: "7",
  int64: "7",
  duration: "7s",
  text: "x",
  urls: "http://127.0.0.1:7",
  optionalUrls: "http://127.0.0.1:7",
  origins: "http://a.example",
  list: "x",
  set: "x",
  clusterState: "existing",
  gates: "CompactHashCheck=true",
  deprecation: "gone",
  fallback: "proxy",
  proxyMode: "on",
};
const ownSamples: { readonly [N in FlagName]?: string } = {
  "auto-compaction-mode": "revision",
  "distributed-tracing-address": "127.0.0.1:7",
  metrics: "extensive",
  "log-level": "debug",
  "tls-min-version": "TLS1.3",
  "tls-max-version": "TLS1.2",
};

function sampleOf(flag: FlagName): string {
  const { kind, initial } = serverFlags[flag];
  if (kind === "boolean") return String(!initial);
  return ownSamples[flag] ?? samples[kind]!;
}

/**
 * Flags that are handled before the configuration is built: logging, the configuration file and the
 * version.
 */
const ofTheStart: ReadonlySet<FlagName> = new Set<FlagName>([
  ...(["config-file", "version"] as const),
  ...(["logger", "log-outputs", "log-format", "enable-log-rotation"] as const),
  "log-rotation-config-json",
]);

function drafted(flag: FlagName, text: string): SettingsDraft {
  const result = parseArguments([`--${flag}=${text}`]);
  assert.ok(result.outcome === "parsed", `--${flag}=${text}: ${JSON.stringify(result)}`);
  return result.draft;
}

/** Returns the paths of the properties that differ. */
function differences(a: object, b: object, path = ""): string[] {
  return Object.entries(a).flatMap(([key, value]) => {
    const other = (b as { readonly [name: string]: unknown })[key];
    const at = `${path}${key}`;
    if (JSON.stringify(value) === JSON.stringify(other)) return [];
    const isNested = [value, other].every((one) => typeof one === "object" && one !== null);
    return isNested && !Array.isArray(value)
      ? differences(value as object, other as object, `${at}.`)
      : [at];
  });
}

for (const flag of flagNames) {
  test(`--${flag} takes effect, is rejected or logs a warning`, () => {
    const draft = drafted(flag, sampleOf(flag));
    const notices = draft.settle();
    if (ofTheStart.has(flag)) {
      const start = sourceOf(["core/server"], ["flags.ts", "config-file.ts"]);
      assert.ok(
        start.includes(`"${flag}"`) || start.includes(`settings.${flag}`),
        "the flag is never read",
      );
      return;
    }
    if (notices.some(({ level, message }) => level === "warn" && message.includes(flag))) return;
    if (unsupportedRejection(draft.settings, draft.older) !== null) return;
    const isTracing = flag.startsWith("distributed-tracing-");
    const beside = isTracing ? { "enable-distributed-tracing": true } : {};
    const changed = differences(
      toServerConfig({ ...draft.settings, ...beside }),
      toServerConfig({ ...defaults(), ...beside }),
    );
    assert.notDeepEqual(changed, [], "the flag does not change the configuration");
    // Some properties are derived from others for convenience, so it is enough if one of the
    // changed properties is used.
    assert.ok(changed.some(isUsed), `nobody uses config.${changed.join(", ")}`);
  });

  test(`${environmentName(flag)} is equivalent to --${flag}`, () => {
    if (flag === "version") return;
    const text = sampleOf(flag);
    const result = parseArguments([]);
    assert.ok(result.outcome === "parsed");
    const { error } = applyEnvironment(result.draft, { [environmentName(flag)]: text });
    assert.equal(error, null);
    assert.deepEqual(result.draft.settings, drafted(flag, text).settings);
  });

  test(`${flag} in a file has the same effect as --${flag}`, () => {
    if (flag === "version" || flag === "config-file") return;
    const text = sampleOf(flag);
    const { kind } = serverFlags[flag];
    const values = [text, JSON.stringify(text)];
    if (kind === "duration") values.push("7000000000");
    if (kind === "list" || kind === "set") values.push(`[${text}]`);
    for (const value of values) {
      const draft = parseConfigFile(`${flag}: ${value}\n`);
      assert.deepEqual(draft.notices, []);
      assert.deepEqual(draft.settings, drafted(flag, text).settings, value);
    }
  });
}

function defaults(): SettingsDraft["settings"] {
  const result = parseArguments([]);
  assert.ok(result.outcome === "parsed");
  return result.draft.settings;
}

for (const gate of Object.keys(featureGates) as FeatureGate[]) {
  test(`feature gate ${gate} takes effect or logs a warning`, () => {
    const draft = drafted("feature-gates", `${gate}=true`);
    const isSaid = draft.settle().some(({ message }) => message.includes(gate));
    assert.equal(isSaid, gatesWithoutEffect[gate] !== undefined);
    if (!isSaid) assert.ok(isUsed(`featureGates.${gate}`), "the gate is never read");
  });
}
