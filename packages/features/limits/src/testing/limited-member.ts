/** Runs a member with a limits file in a temporary directory. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { until } from "@kvorum/base/testing";
import type { CallersReport } from "@kvorum/feature-kit";
import { freePorts, RawClient, TemporaryDirectory } from "@kvorum/testkit";
import { startWithApi } from "@kvorum/testkit/features";

export async function startLimitedMember(t: TestContext, file: string, flags: string[] = []) {
  const directory = TemporaryDirectory.create({ name: "limits" });
  t.after(() => directory.remove());
  const path = join(directory.path, "limits.yml");
  writeFileSync(path, file);
  const consulUrl = `http://127.0.0.1:${await freePorts(1)}`;
  const member = await startWithApi(t, {
    flags: [`--limits-file=${path}`, `--listen-consul-urls=${consulUrl}`, ...flags],
  });
  const raw = await RawClient.connect({ port: member.server.clientPorts[0]! });
  t.after(() => raw.close());
  const report = async (): Promise<CallersReport> => (await member.api.send("GET /callers")).json;
  await until(async () => (await report()).prefixes.every(({ isCounted }) => isCounted));
  return {
    ...member,
    consulUrl,
    raw,
    report,
    rewrite: (text: string) => writeFileSync(path, text),
    /** Returns the status and the body of an HTTP response. */
    async http(method: string, url: string, body?: string | URLSearchParams): Promise<string> {
      const response = await fetch(new URL(url, member.url), { method, body: body ?? null });
      const detail = response.headers.get("kvorum-error-detail") ?? "";
      return `${response.status} ${await response.text()}${detail}`;
    },
  };
}
