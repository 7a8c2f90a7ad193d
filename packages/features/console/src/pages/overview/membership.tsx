/** The dialogs that change the members or the leader. */

import { Copy } from "lucide";
import { useState } from "preact/hooks";
import { rpc } from "../../api/client.ts";
import { isProblem } from "../../api/problem.ts";
import type { Attempt } from "../../api/timeout.ts";
import { formatCount } from "../../text/format.ts";
import { shellWord } from "../../text/shell.ts";
import { Button } from "../../ui/button.tsx";
import {
  ConfirmDialog,
  Dialog,
  defineDialog,
  FormDialog,
  useClose,
} from "../../ui/dialogs/index.ts";
import { Checkbox, TextField } from "../../ui/fields.tsx";
import { SafeText } from "../../ui/safe-text.tsx";
import { Notice } from "../../ui/states.tsx";
import { toast } from "../../ui/toast.tsx";
import { copyText } from "../../ui/transfer.ts";
import {
  decimalId,
  explainRejectedAddition,
  explainRejectedRemoval,
  failureTolerance,
  isHealthy,
  isPeerUrl,
  type Member,
  nameOf,
  quorumOf,
} from "./cluster.ts";
import {
  type ClusterView,
  defineClusterDialog,
  defineMemberDialog,
  membershipOf,
  readCluster,
} from "./cluster-dialog.ts";
import { callMember } from "./maintenance.tsx";

interface AddedMember {
  readonly member: { readonly ID: string };
  readonly members: readonly { ID: string; name?: string; peerURLs: readonly string[] }[];
}

const PEER_URLS_HINT = "Separate several URLs with commas.";

const splitUrls = (text: string): string[] => text.split(/[\s,]+/).filter(Boolean);

function urlsError(text: string): string | null {
  return splitUrls(text).every(isPeerUrl)
    ? null
    : "Use a scheme, a host and a port from 1 to 65535, such as https://10.0.0.4:2380.";
}

function Name({ member }: { member: Member }) {
  return (
    <strong>
      <SafeText text={nameOf(member)} />
    </strong>
  );
}

/** Shows the quorum that the cluster will have after a membership change. */
function QuorumAfter({ members }: { members: readonly Member[] }) {
  const voters = members.filter(({ isLearner }) => !isLearner).length;
  const tolerance = failureTolerance(members);
  const quorum = `The quorum will be ${quorumOf(voters)} of ${formatCount(voters, "voter")}`;
  if (tolerance > 0)
    return <p>{`${quorum}, which tolerates ${formatCount(tolerance, "failure")}.`}</p>;
  return (
    <Notice tone="warning">
      {tolerance === 0
        ? `${quorum}. One more failure would stop the cluster.`
        : `${quorum}. The cluster will be unavailable until that many are running.`}
    </Notice>
  );
}

/** With a member that has not started, it shows that member's flags again. */
export const addMember = defineClusterDialog({
  id: "add-member",
  title: "Add a member",
  basis: membershipOf,
  render: (view, unstarted?: Member) => <AddDialog {...view} initial={unstarted} />,
});

/** @param members - all members, including the new one under its name. */
function startFlags(name: string, members: readonly Pick<Member, "name" | "peerUrls">[]): string {
  const { peerUrls } = members.find((member) => member.name === name)!;
  const initialCluster = members.flatMap((one) => one.peerUrls.map((url) => `${one.name}=${url}`));
  return [
    `--name=${shellWord(name)}`,
    `--initial-advertise-peer-urls=${shellWord(peerUrls.join(","))}`,
    `--initial-cluster=${shellWord(initialCluster.join(","))}`,
    "--initial-cluster-state=existing",
  ].join(" \\\n");
}

function AddDialog({ cluster, reload, initial }: ClusterView & { initial: Member | undefined }) {
  const [name, setName] = useState("");
  const [urls, setUrls] = useState(initial?.peerUrls.join(", ") ?? "");
  const [isLearner, setLearner] = useState(true);
  const peerURLs = splitUrls(urls);
  const nameError = /[,=]|^\s|\s$/.test(name)
    ? "A name cannot contain a comma or an equals sign, or start or end with a space."
    : name !== "" && cluster.members.some((member) => member.name === name)
      ? "Another member has this name."
      : null;
  // Such a member exists if the response to an earlier attempt was lost.
  const existing = cluster.members.find(
    (one) => one.name === "" && one.peerUrls.toSorted().join() === peerURLs.toSorted().join(),
  );
  const showFlags = async () => {
    const named = cluster.members.map((one) => ({
      ...one,
      name: one === existing ? name : nameOf(one),
    }));
    startMember.open({ flags: startFlags(name, named), isLearner: existing!.isLearner });
  };
  const add = async ({ signal }: Attempt) => {
    const added = await rpc<AddedMember>(
      "cluster/member/add",
      { peerURLs, isLearner },
      signal,
    ).catch(async (cause) => {
      if (!isProblem(cause, "Unhealthy", "NotEnoughStarted")) throw cause;
      const reason = explainRejectedAddition((await readCluster(signal)).members);
      throw new Error(`${name} was not added. ${reason}`, { cause });
    });
    const named = added.members.map((one) => ({
      name: one.ID === added.member.ID ? name : (one.name ?? BigInt(one.ID).toString(16)),
      peerUrls: one.peerURLs,
    }));
    reload();
    startMember.open({ flags: startFlags(name, named), isLearner });
  };
  const canSubmit = name !== "" && peerURLs.length > 0 && !nameError && !urlsError(urls);
  const unstarted = { ...cluster.members[0]!, isLearner, reachable: false };
  return (
    <FormDialog
      title={initial && existing ? "Show the start flags" : "Add a member"}
      submitLabel={existing ? "Show its flags" : "Add member"}
      canSubmit={canSubmit}
      isRead={existing !== undefined}
      action={existing ? showFlags : add}
    >
      <TextField label="Name" value={name} onValue={setName} error={nameError} autofocus />
      <TextField
        label="Peer URLs"
        placeholder="https://10.0.0.4:2380"
        isMono
        value={urls}
        onValue={setUrls}
        hint={PEER_URLS_HINT}
        error={urlsError(urls)}
      />
      {!existing && <Checkbox label="Add as a learner" value={isLearner} onValue={setLearner} />}
      {existing ? (
        <Notice>
          A member with these URLs has been added, and has not started yet. The cluster learns its
          name only when it starts, so enter it here.
        </Notice>
      ) : isLearner ? (
        <p class="muted">
          A learner copies the data but has no vote, so a wrong URL cannot cost the quorum.
        </p>
      ) : (
        <QuorumAfter members={[...cluster.members, unstarted]} />
      )}
    </FormDialog>
  );
}

interface NewMember {
  readonly flags: string;
  readonly isLearner: boolean;
}

const startMember = defineDialog({
  id: "start-member",
  render: (member: NewMember) => <StartDialog {...member} />,
});

function StartDialog({ flags, isLearner }: NewMember) {
  const close = useClose();
  const footer = (
    <>
      <Button icon={Copy} onClick={() => copyText(flags, "flags")}>
        Copy flags
      </Button>
      <Button variant="primary" onClick={close}>
        Done
      </Button>
    </>
  );
  return (
    <Dialog title="Start the new member" isWide footer={footer}>
      <p>
        Start <code>etcd</code> with an empty data directory, its listener and TLS flags, and these
        flags. If it has a configuration file, set them as keys in that file, without the dashes.
        {isLearner && " Promote the learner once it has caught up."}
      </p>
      <pre>
        <SafeText text={flags} isMultiline maxLength={100_000} />
      </pre>
    </Dialog>
  );
}

export const changePeerUrls = defineMemberDialog({
  id: "change-peer-urls",
  title: "Change peer URLs",
  render: ({ reload }, member) => <PeerUrlsDialog member={member} reload={reload} />,
});

function PeerUrlsDialog({ member, reload }: { member: Member; reload(): void }) {
  // The field follows the member until the user edits it.
  const [edited, setUrls] = useState<string | null>(null);
  const urls = edited ?? member.peerUrls.join(", ");
  const peerURLs = splitUrls(urls);
  const removed = member.peerUrls.filter((url) => !peerURLs.includes(url));
  const action = async ({ signal }: Attempt) => {
    await rpc("cluster/member/update", { ID: decimalId(member.id), peerURLs }, signal);
    toast(`Changed the peer URLs of ${nameOf(member)}`);
    reload();
  };
  return (
    <FormDialog
      title="Change peer URLs"
      submitLabel="Change URLs"
      canSubmit={peerURLs.length > 0 && !urlsError(urls)}
      action={action}
    >
      <p>
        The other members switch to these URLs immediately. They lose contact with{" "}
        <Name member={member} /> unless it listens there.
      </p>
      <TextField
        label="Peer URLs"
        isMono
        value={urls}
        onValue={setUrls}
        hint={PEER_URLS_HINT}
        error={urlsError(urls)}
      />
      {removed.length > 0 && (
        <Notice tone="warning">
          <SafeText text={`This removes ${removed.join(", ")}.`} />
        </Notice>
      )}
    </FormDialog>
  );
}

export const promote = defineMemberDialog({
  id: "promote",
  title: "Promote learner",
  render({ cluster: { members }, reload }, member) {
    if (!member.isLearner) return `${nameOf(member)} is already a voter.`;
    const after = members.map((one) => (one === member ? { ...one, isLearner: false } : one));
    const action = async ({ signal }: Attempt) => {
      await rpc("cluster/member/promote", { ID: decimalId(member.id) }, signal);
      toast(`Promoted ${nameOf(member)}`);
      reload();
    };
    return (
      <FormDialog title="Promote learner" submitLabel="Promote" action={action}>
        <p>
          <Name member={member} /> becomes a voter. This fails unless it has caught up with the
          leader.
        </p>
        <QuorumAfter members={after} />
      </FormDialog>
    );
  },
});

async function removeMember(member: Member, signal: AbortSignal): Promise<void> {
  try {
    await rpc("cluster/member/remove", { ID: decimalId(member.id) }, signal);
  } catch (cause) {
    if (!isProblem(cause, "Unhealthy", "NotEnoughStarted")) throw cause;
    const reason = explainRejectedRemoval((await readCluster(signal)).members, member.id);
    throw new Error(`${nameOf(member)} was not removed. ${reason}`, { cause });
  }
}

export const remove = defineMemberDialog({
  id: "remove-member",
  title: "Remove member",
  render({ cluster, reload }, member) {
    const action = async ({ signal }: Attempt) => {
      await removeMember(member, signal);
      toast(`Removed ${nameOf(member)}`);
      reload();
    };
    return (
      <ConfirmDialog
        title="Remove member"
        submitLabel="Remove member"
        isDanger
        word={/^[!-~]+$/.test(member.name) ? member.name : member.id}
        action={action}
      >
        <p>
          <Name member={member} /> stops, and can join again only with an empty data directory.
          {member.id === cluster.leader && " It is the leader, so there will be an election."}
          {member.id === cluster.member &&
            " It serves this page, so you must then open the console on another member."}
        </p>
        {!member.isLearner && (
          <QuorumAfter members={cluster.members.filter((one) => one !== member)} />
        )}
      </ConfirmDialog>
    );
  },
});

export const makeLeader = defineMemberDialog({
  id: "make-leader",
  title: "Transfer leadership",
  render({ cluster: { leader }, reload }, member) {
    if (leader === null) return "The cluster has no leader.";
    if (leader === member.id) return `${nameOf(member)} is already the leader.`;
    if (!isHealthy(member))
      return `${nameOf(member)} cannot lead, because ${member.reachable ? "its disk has stalled" : "it is unreachable"}.`;
    const action = async ({ signal }: Attempt) => {
      await callMember(leader, "transfer-leadership", { targetID: decimalId(member.id) }, signal);
      toast(`${nameOf(member)} is now the leader`);
      reload();
    };
    return (
      <FormDialog title="Transfer leadership" submitLabel="Transfer" action={action}>
        <p>
          <Name member={member} /> becomes the leader. Requests that are in progress may fail and
          need a retry.
        </p>
      </FormDialog>
    );
  },
});
