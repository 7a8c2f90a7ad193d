import { type Command, text } from "@kvorum/command-kit";
import { list } from "@kvorum/feature-kit/command-flags";
import { prefixFlag } from "../flags.ts";

export const agentCommand: Command = {
  name: "agent",
  summary: "Registers and checks the services of this host, and imports other data centers",
  notes:
    "The agent is an ordinary client. It runs until it is stopped, and then deregisters its services.",
  flags: [
    text("config", "YAML or JSON file with the node, its checks, its services and the imports"),
    list("import", "copy the services of another cluster, as NAME=URL[,URL...]; in failover order"),
    prefixFlag,
  ],
  load: async () => (await import("./run.ts")).run,
};
