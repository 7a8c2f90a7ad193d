import { bool, type Command, duration, int, list, text } from "@kvorum/command-kit";
import { prefixFlag, reasonFlag } from "../flags.ts";

const datacenter = text("datacenter", "an imported data center to read instead of the local one");
const reads = () => import("./read.ts");
const writes = () => import("./write.ts");

export const serviceCommand: Command = {
  name: "service",
  summary: "Lists, registers and drains service instances",
  groupFlags: [prefixFlag],
  subcommands: [
    {
      name: "list",
      summary: "Lists the services, with the number of instances in each state",
      flags: [datacenter],
      load: async () => (await reads()).list,
    },
    {
      name: "show",
      positionals: "<service> [id]",
      summary: "Shows the instances of a service, and why any of them is not listed",
      flags: [datacenter],
      load: async () => (await reads()).show,
    },
    {
      name: "watch",
      positionals: "<service>",
      summary: "Prints the instances of a service, and then each change",
      flags: [datacenter],
      load: async () => (await reads()).watch,
    },
    {
      name: "register",
      positionals: "<service> <host:port> [-- command...]",
      summary: "Registers an instance, or replaces its definition",
      notes: "With a command, the instance is registered for as long as the command runs.",
      flags: [
        text("id", "ID of the instance (default: its address)"),
        list("tag", "tags of the instance"),
        list("meta", "metadata, as key=value"),
        int("weight", "relative share of the traffic", 1n),
        text("node", "node whose host checks and drain apply to the instance"),
        text("check-http", "check this URL, or this path at the instance's address"),
        bool("check-tcp", "check that the address accepts connections"),
        bool("check-grpc", "check the gRPC health service at the address"),
        duration("check-ttl", "require a heartbeat at least this often"),
        duration("check-interval", "time between probes", 5000),
        duration("check-timeout", "timeout of one probe", 2000),
        duration(
          "deregister-after",
          "deregister once critical for this long; 0 is never",
          72 * 3_600_000,
        ),
      ],
      load: async () => (await import("./register.ts")).register,
    },
    {
      name: "deregister",
      positionals: "<service> <id>",
      summary: "Removes an instance",
      load: async () => (await writes()).deregister,
    },
    {
      name: "drain",
      positionals: "<service> <id>",
      summary: "Unlists an instance until it is resumed",
      flags: [reasonFlag],
      load: async () => (await writes()).drain,
    },
    {
      name: "resume",
      positionals: "<service> <id>",
      summary: "Lists a drained instance again, if its checks allow it",
      load: async () => (await writes()).resume,
    },
    {
      name: "beat",
      positionals: "<service> <id>",
      summary: "Sends a heartbeat for a TTL check",
      flags: [
        text("check", "ID of the check, if the instance has several TTL checks"),
        {
          ...text("state", "passing, warning or critical", "passing"),
          choices: ["passing", "warning", "critical"],
        },
        reasonFlag,
      ],
      load: async () => (await writes()).beat,
    },
    {
      name: "grant",
      positionals: "<role> <service>",
      summary: "Permits a role to register instances of a service",
      flags: [
        bool("read-only", "permit only discovering the service"),
        list("node", "also permit running kvorum agent as these nodes"),
      ],
      load: async () => (await writes()).grant,
    },
    {
      name: "unimport",
      positionals: "<datacenter>",
      summary: "Removes a data center that no agent imports anymore",
      load: async () => (await writes()).unimport,
    },
  ],
};
