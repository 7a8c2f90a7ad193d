/** The dialogs that change the members or the leader. */

import { Copy } from "lucide";
import { useState } from "preact/hooks";
import { rpc } from "../../api/client.ts";
import { formatCount } from "../../text/format.ts";
import { shellWord } from "../../text/shell.ts";
import { Button } from "../../ui/button.tsx";
import { confirmAction, Dialog, FormDialog, openDialog, useClose } from "../../ui/dialog.tsx";
import { Checkbox, TextField } from "../../ui/fields.tsx";
import { SafeText } from "../../ui/safe-text.tsx";
import { Notice } from "../../ui/states.tsx";
import { toast } from "../../ui/toast.tsx";
import { copyText } from "../../ui/transfer.ts";
import { decimalId, failureTolerance, type Member, nameOf, quorumOf } from "./cluster.ts";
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

export function addMember(view: ClusterView): void {
  openDialog(<AddDialog {...view} />);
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

export function changePeerUrls(view: ClusterView, member: Member): void {
  openDialog(<PeerUrlsDialog {...view} member={member} />);
}

function PeerUrlsDialog({ member, reload }: ClusterView & { member: Member }) {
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

export function promote({ cluster, reload }: ClusterView, member: Member): void {
  const after = cluster.members.map((one) => (one === member ? { ...one, isLearner: false } : one));
  confirmAction({
    title: "Promote learner",
    confirmLabel: "Promote",
    body: (
      <>
        <p>
          <Name member={member} /> becomes a voter. This fails unless it has caught up with the
          leader.
        </p>
        <QuorumAfter members={after} />
      </>
    ),
    async action() {
      await rpc("cluster/member/promote", { ID: decimalId(member.id) });
      toast(`Promoted ${nameOf(member)}`);
      reload();
    },
  });
}

export function remove({ cluster, reload }: ClusterView, member: Member): void {
  confirmAction({
    title: "Remove member",
    confirmLabel: "Remove member",
    isDanger: true,
    typeToConfirm: /^[!-~]+$/.test(member.name) ? member.name : member.id,
    body: (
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
    ),
    async action() {
      await rpc("cluster/member/remove", { ID: decimalId(member.id) });
      toast(`Removed ${nameOf(member)}`);
      reload();
    },
  });
}

export function makeLeader({ cluster, reload }: ClusterView, member: Member): void {
  confirmAction({
    title: "Transfer leadership",
    confirmLabel: "Transfer",
    body: (
      <p>
        <Name member={member} /> becomes the leader. Requests that are in progress may fail and need
        a retry.
      </p>
    ),
    async action() {
      await callMember(cluster.leader!, "transfer-leadership", { targetID: decimalId(member.id) });
      toast(`${nameOf(member)} is now the leader`);
      reload();
    },
  });
}
