import type { Command } from "@kvorum/command-kit";
import { prefixFlag, reasonFlag } from "../flags.ts";

const load = () => import("./run.ts");

export const nodeCommand: Command = {
  name: "node",
  summary: "Lists and drains the hosts of service instances",
  groupFlags: [prefixFlag],
  subcommands: [
    {
      name: "list",
      summary: "Lists the hosts that run an agent, are drained, or are named by an instance",
      load: async () => (await load()).list,
    },
    {
      name: "drain",
      positionals: "<node>",
      summary: "Unlists all instances of a node until it is resumed",
      flags: [reasonFlag],
      load: async () => (await load()).drain,
    },
    {
      name: "resume",
      positionals: "<node>",
      summary: "Lists the instances of a drained node again, if their checks allow it",
      load: async () => (await load()).resume,
    },
  ],
};
