import { bool, type Command, int, text } from "@kvorum/command-kit";
import { DIFFERS_EXIT_CODE } from "@kvorum/feature-kit/command-flags";

export const syncCommand: Command = {
  name: "sync",
  positionals: "<directory>",
  summary: "Makes the users, schemas and keys of the cluster match a folder",
  notes:
    "Prints a plan and the command that applies it, and changes nothing unless --apply is given.\n" +
    "The folder's kvorum.yaml lists its parts, each of which is optional:\n" +
    "  access: access.yaml\n" +
    "  schemas: { config/db/: db.json }\n" +
    "  keys: [{ prefix: config/, from: documents }, { prefix: settings/, from: settings, flatten: true }]",
  flags: [
    bool("prune", "also delete the users, roles, schemas and keys that a listed part lacks"),
    bool(
      "check",
      `exit with 0 if the cluster matches the folder, and with ${DIFFERS_EXIT_CODE} if it differs`,
    ),
    bool("offline", "only validate the folder, without a cluster or credentials"),
    int(
      "plan-revision",
      "treat changes of keys after this revision as conflicts; by default the current one",
    ),
    text("source-digest", "fail unless the folder has this digest, which a plan prints"),
    bool("apply", "carry out the plan"),
  ],
  load: async () => (await import("./run.ts")).run,
};
