/** Runs a member with an audit log in a temporary directory. */

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { until } from "@kvorum/base/testing";
import { startTestMember } from "@kvorum/testkit/features";

export type AuditRecord = { readonly [field: string]: unknown };

export const HMAC_KEY = "0123456789abcdef0123456789abcdef";

/** @param options.policy - the content of the policy file */
export async function startAuditedMember(
  t: TestContext,
  options: { flags?: readonly string[]; policy?: string; existingLog?: string } = {},
) {
  const directory = mkdtempSync(join(tmpdir(), "kvorum-audit-"));
  const [logPath, policyPath, keyPath] = ["audit.log", "policy.yml", "key"].map((name) =>
    join(directory, name),
  ) as [string, string, string];
  // The log's marker file is on the real disk, so members must not share a data directory.
  const dataDir = join(directory, "data");
  const flags = [`--data-dir=${dataDir}`, `--audit-log-path=${logPath}`, ...(options.flags ?? [])];
  if (options.existingLog !== undefined) writeFileSync(logPath, options.existingLog);
  if (options.policy !== undefined) {
    writeFileSync(policyPath, options.policy);
    writeFileSync(keyPath, `${HMAC_KEY}\r\n`);
    flags.push(`--audit-policy-file=${policyPath}`, `--audit-hmac-key-file=${keyPath}`);
  }
  const member = await startTestMember(t, { flags }).finally(() =>
    t.after(() => rmSync(directory, { recursive: true })),
  );
  const text = () => readFileSync(logPath, "utf8");
  let markers = 0;
  let seenLines = options.existingLog?.split("\n").length ?? 0;

  /** Returns the records of the requests since the last call, without the fields that vary. */
  const records = async (): Promise<AuditRecord[]> => {
    // The marker is a denied request, because denials are logged under any policy and this denial
    // needs no account.
    const marker = `/api/v1/marker-${++markers}`;
    await fetch(`${member.url}${marker}`, {
      method: "PUT",
      headers: { origin: "http://other.test" },
    });
    await until(() => text().includes(marker) && text().endsWith("\n"));
    const lines = text().split("\n").slice(seenLines, -1);
    seenLines += lines.length;
    return lines
      .filter((line) => !line.includes(marker))
      .map((line) => {
        const { ts, seq, member, remote, agent, index, bytes, duration_ms, ...stable } =
          JSON.parse(line);
        return stable;
      })
      .filter(({ method }) => method !== "Start" && method !== "Gap");
  };
  return { ...member, logPath, policyPath, text, records };
}

/** Returns the named fields of each record, joined by spaces. */
export function summaries(records: readonly AuditRecord[], ...fields: readonly string[]): string[] {
  return records.map((record) => fields.flatMap((field) => record[field] ?? []).join(" "));
}
