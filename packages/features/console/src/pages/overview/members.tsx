import { ArrowBigUp, Crown, Link, Play, Shrink, Trash2 } from "lucide";
import { canAdminister } from "../../api/session.ts";
import { compareKeys } from "../../text/bytes.ts";
import { formatBytes, formatNumber } from "../../text/format.ts";
import { visible } from "../../text/visible.ts";
import { Badge } from "../../ui/badge.tsx";
import { Menu } from "../../ui/menu.tsx";
import { SafeText } from "../../ui/safe-text.tsx";
import { Table } from "../../ui/table.tsx";
import {
  type Cluster,
  isHealthy,
  isStalled,
  lagOf,
  type Member,
  type MemberStatus,
  NEARLY_FULL,
  nameOf,
  quotaShare,
} from "./cluster.ts";
import type { ClusterView } from "./cluster-dialog.ts";
import { defragment } from "./maintenance.tsx";
import { addMember, changePeerUrls, makeLeader, promote, remove } from "./membership.tsx";

/** A lag below this value is noise, because the members are not queried at the same instant. */
const NOTABLE_LAG = 1000;
const NOTABLE_LAG_SECONDS = 30;

const UNKNOWN = <span class="muted">–</span>;

export function Members(view: ClusterView) {
  const { cluster } = view;
  return (
    <Table
      label="Members"
      rows={cluster.members.toSorted((a, b) => compareKeys(a.name || "\uffff", b.name || "\uffff"))}
      rowKey={({ id }) => id}
      columns={[
        {
          header: "Member",
          cell: ({ id, name }) => (
            <>
              <strong>{name ? <SafeText text={name} /> : "Unnamed"}</strong>
              {id === cluster.member && <span class="muted small wide-only"> · this member</span>}
              <div class="mono muted wide-only">{id}</div>
            </>
          ),
        },
        { header: "Role", cell: (member) => <Role cluster={cluster} member={member} /> },
        {
          header: "URL",
          isSecondary: true,
          cell: ({ clientUrls, peerUrls }) => (
            <div class="overview-urls mono">
              <SafeText text={clientUrls.join(", ")} />
              <div class="muted">
                peer <SafeText text={peerUrls.join(", ")} />
              </div>
            </div>
          ),
        },
        {
          header: "Version",
          isSecondary: true,
          cell: ({ status }) => (status ? <Version status={status} /> : UNKNOWN),
        },
        { header: "Size", cell: ({ status }) => (status ? <Size status={status} /> : UNKNOWN) },
        {
          header: "Lag",
          align: "right",
          cell({ status }) {
            if (status === null) return UNKNOWN;
            const seconds = status.learnerLagSeconds;
            if (seconds !== null) {
              const time = seconds === 0 ? "< 1 s" : `${formatNumber(seconds)} s`;
              return seconds > NOTABLE_LAG_SECONDS ? (
                <Badge tone="warning">{time}</Badge>
              ) : (
                <span class="nowrap">{time}</span>
              );
            }
            const lag = lagOf(cluster, status);
            const text = (
              <span>
                {formatNumber(lag)}
                <span class="wide-only"> {lag === 1 ? "entry" : "entries"}</span>
              </span>
            );
            return lag >= NOTABLE_LAG ? <Badge tone="warning">{text}</Badge> : text;
          },
        },
        canAdminister() && {
          header: "Actions",
          isActions: true,
          cell: (member) => <Actions view={view} member={member} />,
        },
      ]}
    />
  );
}

function Role({ cluster, member }: { cluster: Cluster; member: Member }) {
  const isLeader = member.id === cluster.leader;
  return (
    <div class="row">
      {member.isLearner && <Badge>Learner</Badge>}
      {!member.reachable ? (
        <Badge tone={member.name ? "danger" : "warning"} hasDot>
          {member.name ? "Unreachable" : "Not started"}
        </Badge>
      ) : member.status?.leader === null ? (
        <Badge tone="warning" hasDot>
          No leader
        </Badge>
      ) : (
        !member.isLearner && (
          <Badge tone={isStalled(member) ? "neutral" : isLeader ? "accent" : "success"} hasDot>
            {isLeader ? "Leader" : "Follower"}
          </Badge>
        )
      )}
      {isStalled(member) && (
        <Badge tone="danger" hasDot>
          Disk stalled
        </Badge>
      )}
    </div>
  );
}

function Version({ status: { version, kvorumVersion } }: { status: MemberStatus }) {
  return (
    <div class="nowrap">
      <SafeText text={kvorumVersion ? `Kvorum ${kvorumVersion}` : `etcd ${version}`} />
      {kvorumVersion && (
        <div class="muted small">
          etcd API <SafeText text={version} />
        </div>
      )}
    </div>
  );
}

function Size({ status }: { status: MemberStatus }) {
  const { dbSize, dbSizeInUse } = status;
  return (
    <div class="nowrap">
      {quotaShare(status) >= NEARLY_FULL ? (
        <Badge tone="warning">{formatBytes(dbSize)}</Badge>
      ) : (
        formatBytes(dbSize)
      )}
      <div class="muted small wide-only">{formatBytes(dbSizeInUse)} in use</div>
    </div>
  );
}

function Actions({ view, member }: { view: ClusterView; member: Member }) {
  const { leader, members } = view.cluster;
  const { id, isLearner, reachable } = member;
  const canLead = isHealthy(member) && !isLearner && leader !== null && id !== leader;
  return (
    <Menu
      label={`Actions for ${visible(nameOf(member))}`}
      items={[
        member.name === "" && {
          title: "Show start flags",
          icon: Play,
          run: () => addMember(view, member),
        },
        canLead && { title: "Make leader", icon: Crown, run: () => makeLeader(view, member) },
        isLearner && { title: "Promote", icon: ArrowBigUp, run: () => promote(view, member) },
        reachable && { title: "Defragment", icon: Shrink, run: () => defragment(view, member) },
        { title: "Change peer URLs", icon: Link, run: () => changePeerUrls(view, member) },
        members.length > 1 && {
          title: "Remove",
          icon: Trash2,
          isDanger: true,
          run: () => remove(view, member),
        },
      ]}
    />
  );
}
