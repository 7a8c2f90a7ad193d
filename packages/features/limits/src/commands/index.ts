import { bool, type Command, duration, int, text } from "@kvorum/command-kit";

export const topCommand: Command = {
  name: "top",
  summary: "Shows which callers load the members, and the use of each prefix quota",
  notes:
    "Needs the root role, and members with --usage-tracking or --limits-file. The figures of all\n" +
    "--endpoints are added up. On a terminal, the view is refreshed until you interrupt it.",
  flags: [
    text(
      "sort",
      "requests, reads, writes, received, sent, watches, leases, delayed or exceeded",
      "requests",
    ),
    int("top", "number of callers to show", 20n),
    duration("interval", "time between refreshes", 2000),
    bool("cluster", "query every member in the member list"),
    bool("once", "print one report, also on a terminal"),
  ],
  load: async () => (await import("./top.ts")).run,
};
