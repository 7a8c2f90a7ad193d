/** Alarms and other conditions that need attention, each with the action to take. */

import type { ComponentChildren } from "preact";
import { canAdminister } from "../../api/session.ts";
import { shellWord } from "../../text/shell.ts";
import { Button } from "../../ui/button.tsx";
import { SafeText } from "../../ui/safe-text.tsx";
import { Notice } from "../../ui/states.tsx";
import { failureTolerance, NEARLY_FULL, nameOf, namesOf, quotaShare } from "./cluster.ts";
import type { ClusterView } from "./cluster-dialog.ts";
import { compact, defragment, disarm } from "./maintenance.tsx";

export function Warnings(view: ClusterView) {
  const { alarms, members } = view.cluster;
  const noSpace = alarms.filter(({ alarm }) => alarm === "NOSPACE");
  const corrupt = alarms.filter(({ alarm }) => alarm === "CORRUPT");
  const nearlyFull = members.filter(({ status }) => status && quotaShare(status) >= NEARLY_FULL);
  // A stalled disk is not a reason to recover the cluster.
  const hasQuorum = failureTolerance(members, ({ reachable }) => reachable) >= 0;
  const survivors = members.flatMap(({ reachable, clientUrls }) =>
    reachable ? clientUrls.slice(0, 1) : [],
  );
  const freeSpace = (
    <>
      <Step button="Compact" run={() => compact(view)}>
        Delete keys that you no longer need, and compact the history.
      </Step>
      <Step button="Defragment all" run={() => defragment(view)}>
        Defragment the members to release the space.
      </Step>
    </>
  );
  return (
    <>
      {!hasQuorum && (
        <Notice tone="danger" title="A majority of the voters is unreachable">
          Without a quorum, no member can be added or removed. Start the missing voters or repair
          the network. If they are lost permanently, this command prints a recovery plan:
          <div class="mono">
            <SafeText text={`kvorum recover --endpoints ${shellWord(survivors.join(","))}`} />
          </div>
        </Notice>
      )}
      {corrupt.length > 0 && (
        <Notice tone="danger" title="CORRUPT alarm: the members' data differs">
          The alarm names <SafeText text={namesOf(view.cluster, corrupt)} />. The cluster rejects
          reads and writes.
          <ol class="overview-steps">
            <li>Stop the affected member, and keep a copy of its data directory.</li>
            <li>Remove it, and add it again with an empty data directory.</li>
            <Step button="Disarm" run={() => disarm(view, "CORRUPT")}>
              Disarm the alarm.
            </Step>
          </ol>
        </Notice>
      )}
      {noSpace.length > 0 && (
        <Notice tone="danger" title="NOSPACE alarm: the database quota is exceeded">
          The alarm names <SafeText text={namesOf(view.cluster, noSpace)} />. The cluster accepts
          only reads and deletions.
          <ol class="overview-steps">
            {freeSpace}
            <Step button="Disarm" run={() => disarm(view, "NOSPACE")}>
              Disarm the alarm.
            </Step>
          </ol>
        </Notice>
      )}
      {noSpace.length === 0 && nearlyFull.length > 0 && (
        <Notice tone="warning" title="The database is nearly full">
          More than {100 * NEARLY_FULL}% of the quota is allocated on{" "}
          <SafeText text={nearlyFull.map(nameOf).join(", ")} />. Writes fail when it is reached.
          <ol class="overview-steps">{freeSpace}</ol>
        </Notice>
      )}
      {members
        .filter(({ error, name }) => error !== null && name !== "")
        .map((member) => (
          <Notice
            key={member.id}
            tone={member.reachable ? "neutral" : "warning"}
            title={
              <>
                <SafeText text={member.name} />{" "}
                {member.reachable ? "is running, but its status is unavailable" : "is unreachable"}
              </>
            }
          >
            {member.reachable
              ? "This member cannot query it at its client URL."
              : `Check its process and the network.${hasQuorum ? " If its data is lost, remove it before you add a replacement." : ""}`}
            <div class="muted small">
              <SafeText text={member.error!} />
            </div>
          </Notice>
        ))}
    </>
  );
}

function Step(props: { button: string; run(): void; children: ComponentChildren }) {
  return (
    <li>
      {props.children}
      {canAdminister() && (
        <Button isSmall onClick={props.run}>
          {props.button}
        </Button>
      )}
    </li>
  );
}
