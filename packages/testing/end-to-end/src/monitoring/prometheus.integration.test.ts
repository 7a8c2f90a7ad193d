/** Runs the shipped alert rules and dashboard queries in a real Prometheus that scrapes a cluster. */

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import {
  clusterPrograms,
  freePorts,
  HANG_LIMIT_MS,
  repositoryRoot,
  ServerChild,
  skipWithout,
  TemporaryDirectory,
  until,
  withCluster,
} from "@kvorum/testkit";

const folder = join(repositoryRoot, "deploy/monitoring");

test("Prometheus evaluates every alert rule, and every dashboard panel has data", {
  skip: skipWithout("prometheus"),
}, async () => {
  using directory = TemporaryDirectory.create({ name: "monitoring" });
  const flags = [`--backup-url=${directory.path}/archive`, "--backup-segment-interval=1s"];
  await withCluster({ programs: clusterPrograms(["kvorum", "kvorum"]), flags }, async (cluster) => {
    const [port] = await freePorts(1);
    const targets = cluster.members.map(({ clientUrl }) => new URL(clientUrl).host);
    const config = {
      global: { scrape_interval: "1s", evaluation_interval: "1s" },
      rule_files: [join(folder, "alerts.yml")],
      scrape_configs: [{ job_name: "etcd", static_configs: [{ targets }] }],
    };
    writeFileSync(join(directory.path, "config.yml"), JSON.stringify(config));
    const prometheus = new ServerChild(join(directory.path, "log"));
    prometheus.start([
      "prometheus",
      `--config.file=${directory.path}/config.yml`,
      `--storage.tsdb.path=${directory.path}/data`,
      `--web.listen-address=127.0.0.1:${port}`,
    ]);
    const get = async (path: string) => {
      const response = await fetch(`http://127.0.0.1:${port}/api/v1/${path}`);
      const body = await response.text();
      assert.equal(response.status, 200, body);
      return JSON.parse(body).data;
    };
    const eventually = (what: string, condition: () => Promise<boolean>) =>
      until(condition, { limitMs: HANG_LIMIT_MS, what });
    try {
      await eventually("Prometheus starting", async () => {
        assert.equal(prometheus.exit, null, prometheus.output);
        return prometheus.output.includes("ready to receive web requests");
      });
      const client = await cluster.members[0]!.control();
      const { panels } = JSON.parse(readFileSync(join(folder, "dashboard.json"), "utf8"));
      for (const { expr } of panels.flatMap((panel: { targets: unknown }) => panel.targets)) {
        const query = expr.replaceAll("$job", "etcd").replaceAll("$__rate_interval", "1m");
        await eventually(`data for ${query}`, async () => {
          await assert.rejects(client.invoke("KV/Put", {}), /key is not provided/);
          return (await get(`query?${new URLSearchParams({ query })}`)).result.length > 0;
        });
      }
      await eventually("healthy rules", async () => {
        const { groups } = await get("rules");
        const rules = groups.flatMap((group: { rules: unknown }) => group.rules);
        return rules.length > 0 && rules.every(({ health }: { health: string }) => health === "ok");
      });
    } finally {
      await prometheus.kill();
    }
  });
});
