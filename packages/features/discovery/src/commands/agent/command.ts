import { type Command, list, text } from "@kvorum/command-kit";
import { prefixFlag } from "../flags.ts";

export const agentCommand: Command = {
  name: "agent",
  summary: "Registers and checks the services of this host, and imports other data centers",
  notes:
    "The agent is an ordinary client. It runs until it is stopped, and then deregisters its services. SIGHUP reloads its files.",
  flags: [
    text("config", "YAML or JSON file with the node, its checks, its services and the imports"),
    text("advertise", "this host's address or an address template, unless --config has an address"),
    list("import", "copy the services of another cluster, as NAME=URL[,URL...]; in failover order"),
    list(
      "consul-config",
      "Consul's HCL and JSON files, or directories of them, with services and checks",
    ),
    list("consul-servers", "forward Consul's HTTP API to these --listen-consul-urls of members"),
    text("consul-listen", "the address for --consul-servers", "127.0.0.1:8500"),
    list("dns-servers", "forward DNS queries to these members, as IP:PORT"),
    text("dns-listen", "the UDP and TCP address for --dns-servers", "127.0.0.1:8600"),
    prefixFlag,
  ],
  load: async () => (await import("./run.ts")).run,
};
