/** The controls that drain, resume and deregister, and their dialogs. */

import type { InstanceReport, NodeReport } from "@kvorum/catalog";
import { nodeDrainKey } from "@kvorum/catalog/keys";
import { CirclePause, CirclePlay, Trash2 } from "lucide";
import { useState } from "preact/hooks";
import { call } from "../../api/client.ts";
import { canWrite } from "../../api/session.ts";
import { visible } from "../../text/visible.ts";
import { Button } from "../../ui/button.tsx";
import { confirmAction, FormDialog, openDialog } from "../../ui/dialog.tsx";
import { TextField } from "../../ui/fields.tsx";
import { Menu } from "../../ui/menu.tsx";
import { toast, toastError } from "../../ui/toast.tsx";
import { instancePath, segment } from "./catalog.ts";

interface Drainable {
  /** The API path of the instance or node. */
  readonly path: string;
  readonly name: string;
  /** Completes the sentence "Clients stop finding ...". */
  readonly effect: string;
  onDone(): void;
}

function drain(target: Drainable): void {
  openDialog(<DrainDialog target={target} />);
}

function DrainDialog({ target }: { target: Drainable }) {
  const [reason, setReason] = useState("");
  const action = async () => {
    await call("PUT", `${target.path}/drain`, { query: { reason } });
    toast(`Drained ${target.name}`);
    target.onDone();
  };
  return (
    <FormDialog title={`Drain ${visible(target.name)}`} submitLabel="Drain" action={action}>
      <p>Clients stop finding {target.effect} until you resume it. Checks keep running.</p>
      <TextField
        label="Reason"
        value={reason}
        onValue={setReason}
        placeholder="Optional"
        autofocus
      />
    </FormDialog>
  );
}

function resume({ path, name, onDone }: Drainable): void {
  call("DELETE", `${path}/drain`).then(() => {
    toast(`Resumed ${name}`);
    onDone();
  }, toastError);
}

export function InstanceActions({
  instance,
  onDone,
}: {
  instance: InstanceReport;
  onDone(): void;
}) {
  const name = `${instance.service}/${instance.id}`;
  const target = { path: instancePath(instance), name, effect: "this instance", onDone };
  // Do not use `drain` here, because it is also set if the node is drained. A node can be resumed
  // only on the Nodes tab.
  const isDrained = /^drained(:|$)/.test(instance.reasons[0] ?? "");
  const deregister = () =>
    confirmAction({
      title: `Deregister ${visible(name)}`,
      body: (
        <p>
          The instance and its checks are deleted. An agent or an application may register it again.
        </p>
      ),
      confirmLabel: "Deregister",
      isDanger: true,
      async action() {
        await call("DELETE", target.path);
        toast(`Deregistered ${name}`);
        onDone();
      },
    });
  return (
    <Menu
      label={`Actions for ${visible(instance.id)}`}
      items={[
        instance.hasDefinition &&
          !isDrained && { title: "Drain", icon: CirclePause, run: () => drain(target) },
        isDrained && { title: "Resume", icon: CirclePlay, run: () => resume(target) },
        { title: "Deregister", icon: Trash2, isDanger: true, run: deregister },
      ]}
    />
  );
}

export function NodeAction({ node, onDone }: { node: NodeReport; onDone(): void }) {
  if (!canWrite(nodeDrainKey(node.name))) return null;
  const path = `nodes/${segment(node.name)}`;
  const target = { path, name: node.name, effect: "the instances on this node", onDone };
  const [verb, run] =
    node.drain === null ? (["Drain", drain] as const) : (["Resume", resume] as const);
  return (
    <Button isSmall label={`${verb} ${visible(node.name)}`} onClick={() => run(target)}>
      {verb}
    </Button>
  );
}
