import type { Command } from "@kvorum/command-kit";

export const statusCommand: Command = {
  name: "status",
  summary: "Shows the members, alarms, backups and certificates of a Kvorum or etcd cluster",
  notes: "It only reads. It exits with 1 if the cluster is degraded.",
  load: async () => (await import("./run.ts")).run,
};
