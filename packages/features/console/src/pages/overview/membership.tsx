/** The dialogs that change the members or the leader. */

import { Copy } from "lucide";
import { useState } from "preact/hooks";
import { rpc } from "../../api/client.ts";
import { isProblem } from "../../api/problem.ts";
import { formatCount } from "../../text/format.ts";
import { shellWord } from "../../text/shell.ts";
import { Button } from "../../ui/button.tsx";
import { ConfirmDialog, Dialog, FormDialog, openDialog, useClose } from "../../ui/dialog.tsx";
import { Checkbox, TextField } from "../../ui/fields.tsx";
import { SafeText } from "../../ui/safe-text.tsx";
import { Notice } from "../../ui/states.tsx";
import { toast } from "../../ui/toast.tsx";
import { copyText } from "../../ui/transfer.ts";
import {
  decimalId,
  explainRejectedRemoval,
  failureTolerance,
  type Member,
  nameOf,
  quorumOf,
} from "./cluster.ts";
import { openClusterDialog, openMemberDialog, readCluster } from "./cluster-dialog.ts";
import { type ClusterView, callMember } from "./maintenance.tsx";

interface AddedMember {
  readonly member: { readonly ID: string };
  readonly members: readonly { ID: string; name?: string; peerURLs: readonly string[] }[];
}

const PEER_URL = /^(https?|unixs?):\/\/[^\s/]+:\d+$/;
const PEER_URLS_HINT = "Separate several URLs with commas.";

const splitUrls = (text: string): string[] => text.split(/[\s,]+/).filter(Boolean);

function urlsError(text: string): string | null {
  const isValid = splitUrls(text).every((url) => PEER_URL.test(url));
  return isValid ? null : "Use a scheme, a host and a port, such as https://10.0.0.4:2380.";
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

export function addMember({ reload }: ClusterView): void {
  openClusterDialog("Add a member", (cluster) => <AddDialog cluster={cluster} reload={reload} />);
}

function AddDialog({ cluster, reload }: ClusterView) {
  const [name, setName] = useState("");
  const [urls, setUrls] = useState("");
  const [isLearner, setLearner] = useState(true);
  const peerURLs = splitUrls(urls);
  const nameError = /[,=]/.test(name)
    ? "A name cannot contain a comma or an equals sign."
    : name !== "" && cluster.members.some((member) => member.name === name)
      ? "Another member has this name."
      : null;
  const action = async () => {
    const added = await rpc<AddedMember>("cluster/member/add", { peerURLs, isLearner });
    const initialCluster = added.members.flatMap((member) => {
      const known = member.ID === added.member.ID ? name : member.name;
      return member.peerURLs.map((url) => `${known ?? BigInt(member.ID).toString(16)}=${url}`);
    });
    const flags = [
      `--name=${shellWord(name)}`,
      `--initial-advertise-peer-urls=${shellWord(peerURLs.join(","))}`,
      `--initial-cluster=${shellWord(initialCluster.join(","))}`,
      "--initial-cluster-state=existing",
    ].join(" \\\n");
    reload();
    openDialog(<StartDialog flags={flags} isLearner={isLearner} />);
  };
  const canSubmit = name !== "" && peerURLs.length > 0 && !nameError && !urlsError(urls);
  const unstarted = { ...cluster.members[0]!, isLearner, reachable: false };
  return (
    <FormDialog title="Add a member" submitLabel="Add member" canSubmit={canSubmit} action={action}>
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
      <Checkbox label="Add as a learner" value={isLearner} onValue={setLearner} />
      {isLearner ? (
        <p class="muted">
          A learner copies the data but has no vote, so a wrong URL cannot cost the quorum.
        </p>
      ) : (
        <QuorumAfter members={[...cluster.members, unstarted]} />
      )}
    </FormDialog>
  );
}

function StartDialog({ flags, isLearner }: { flags: string; isLearner: boolean }) {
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
    <Dialog title="Start the new member" isWide footer={footer} onClose={close}>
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

export function changePeerUrls({ reload }: ClusterView, listed: Member): void {
  openMemberDialog("Change peer URLs", listed, (_cluster, member) => (
    <PeerUrlsDialog member={member} reload={reload} />
  ));
}

function PeerUrlsDialog({ member, reload }: { member: Member; reload(): void }) {
  const [urls, setUrls] = useState(member.peerUrls.join(", "));
  const peerURLs = splitUrls(urls);
  const action = async () => {
    await rpc("cluster/member/update", { ID: decimalId(member.id), peerURLs });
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
    </FormDialog>
  );
}

export function promote({ reload }: ClusterView, listed: Member): void {
  const title = "Promote learner";
  openMemberDialog(title, listed, ({ members }, member) => {
    if (!member.isLearner) return `${nameOf(member)} is already a voter.`;
    const after = members.map((one) => (one === member ? { ...one, isLearner: false } : one));
    const action = async () => {
      await rpc("cluster/member/promote", { ID: decimalId(member.id) });
      toast(`Promoted ${nameOf(member)}`);
      reload();
    };
    return (
      <FormDialog title={title} submitLabel="Promote" action={action}>
        <p>
          <Name member={member} /> becomes a voter. This fails unless it has caught up with the
          leader.
        </p>
        <QuorumAfter members={after} />
      </FormDialog>
    );
  });
}

async function removeMember(member: Member): Promise<void> {
  try {
    await rpc("cluster/member/remove", { ID: decimalId(member.id) });
  } catch (cause) {
    if (!isProblem(cause, "Unhealthy", "NotEnoughStarted")) throw cause;
    const reason = explainRejectedRemoval((await readCluster()).members, member.id);
    throw new Error(`${nameOf(member)} was not removed. ${reason}`, { cause });
  }
}

export function remove({ reload }: ClusterView, listed: Member): void {
  const title = "Remove member";
  openMemberDialog(title, listed, (cluster, member) => {
    const body = (
      <>
        <p>
          <Name member={member} /> stops, and can join again only with an empty data directory.
          {member.id === cluster.leader && " It is the leader, so there will be an election."}
          {member.id === cluster.member &&
            " It serves this page, so you must then open the console on another member."}
        </p>
        {!member.isLearner && (
          <QuorumAfter members={cluster.members.filter((one) => one !== member)} />
        )}
      </>
    );
    const action = async () => {
      await removeMember(member);
      toast(`Removed ${nameOf(member)}`);
      reload();
    };
    return (
      <ConfirmDialog
        title={title}
        confirmLabel={title}
        isDanger
        typeToConfirm={/^[!-~]+$/.test(member.name) ? member.name : member.id}
        body={body}
        action={action}
      />
    );
  });
}

export function makeLeader({ reload }: ClusterView, listed: Member): void {
  const title = "Transfer leadership";
  openMemberDialog(title, listed, ({ leader }, member) => {
    if (leader === null) return "The cluster has no leader.";
    if (leader === member.id) return `${nameOf(member)} is already the leader.`;
    const action = async () => {
      await callMember(leader, "transfer-leadership", { targetID: decimalId(member.id) });
      toast(`${nameOf(member)} is now the leader`);
      reload();
    };
    return (
      <FormDialog title={title} submitLabel="Transfer" action={action}>
        <p>
          <Name member={member} /> becomes the leader. Requests that are in progress may fail and
          need a retry.
        </p>
      </FormDialog>
    );
  });
}
