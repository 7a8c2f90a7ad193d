import { SafeText } from "../../ui/safe-text.tsx";
import { Notice } from "../../ui/states.tsx";
import { failuresOf, nameOf } from "./state.ts";
import type { Member } from "./types.ts";

const FAILURES: { readonly [operation: string]: string } = {
  stall: "The backup has stalled",
  segment: "New writes cannot be archived",
  full: "The full snapshot failed",
  verify: "Verification failed",
  listing: "The archive cannot be listed",
  damage: "The archive is damaged",
  retention: "Old backups cannot be removed",
};

export function Failures({ members }: { members: readonly Member[] }) {
  return (
    <>
      {members.flatMap((member) =>
        failuresOf(member).map(([operation, message]) => (
          <Notice
            key={`${member.id} ${operation}`}
            tone={operation === "retention" ? "warning" : "danger"}
            title={
              <SafeText text={`${FAILURES[operation] ?? "Backup failed"} on ${nameOf(member)}`} />
            }
          >
            <SafeText text={message} />
          </Notice>
        )),
      )}
    </>
  );
}
