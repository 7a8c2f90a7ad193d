/** The rule about features that a failed assertion has stopped. */

import { eachMember, type Rule } from "./rule.ts";

const PREFIX = "stopped:";

export const features: Rule = {
  id: "features",
  title: "Features",
  run(evidence, report) {
    eachMember(evidence, report, ["startSeconds"], ({ name }, values) => {
      const stopped = Object.keys(values)
        .filter((key) => key.startsWith(PREFIX) && values[key] === 1)
        .map((key) => key.slice(PREFIX.length));
      if (stopped.length === 0) return;
      report.find({
        severity: "critical",
        summary: `A feature of ${name} has stopped`,
        evidence: `Stopped after a failed assertion: ${stopped.join(", ")}.`,
        cause: "A bug in Kvorum made the feature's state inconsistent.",
        advice:
          'Restart the member, and report its log entry "extension stopped after a failed assertion".',
        commands: [],
      });
    });
  },
};
