/** The controls that drain, resume and deregister, and their dialogs. */

import type { InstanceReport, NodeReport } from "@kvorum/catalog";
import { nodeDrainKey } from "@kvorum/catalog/keys";
import { CirclePause, CirclePlay, Trash2 } from "lucide";
import { useState } from "preact/hooks";
import { call, get } from "../../api/client.ts";
import { withTitle } from "../../api/problem.ts";
import { canWrite } from "../../api/session.ts";
import type { Attempt } from "../../api/timeout.ts";
import { formatCount } from "../../text/format.ts";
import { visible } from "../../text/visible.ts";
import { Button } from "../../ui/button.tsx";
import { defineDialog, FormDialog } from "../../ui/dialogs/index.ts";
import { TextField } from "../../ui/fields.tsx";
import { Menu } from "../../ui/menu.tsx";
import { SafeText } from "../../ui/safe-text.tsx";
import { Notice } from "../../ui/states.tsx";
import { runWithToast, toast } from "../../ui/toast.tsx";
import { instancePath, segment, servicePath } from "./catalog.ts";

/** An instance or a node. */
interface Target {
  /** Its API path. */
  readonly path: string;
  readonly name: string;
  /** Completes the sentence "Clients stop finding ...". */
  readonly effect: string;
  /** Resolves with null if the target no longer exists. */
  read(signal?: AbortSignal): Promise<Impact | null>;
  onDone(): void;
}

interface Impact {
  readonly isDrained: boolean;
  /** The services that have no listed instance without the target. */
  readonly emptied: readonly string[];
  /** Completes the sentence "Resumed it, but ...". Empty if all of its instances are listed. */
  readonly unlisted: string;
}

/** `drain` is also set if the node is drained, and a node can be resumed only on the Nodes tab. */
const hasOwnDrain = ({ reasons }: InstanceReport): boolean =>
  /^drained(:|$)/.test(reasons[0] ?? "");

async function readInstance({ service, id }: InstanceReport, signal?: AbortSignal) {
  const { instances } = await get<{ instances: InstanceReport[] }>(
    servicePath(service),
    {},
    signal,
  );
  const instance = instances.find((one) => one.id === id);
  if (instance === undefined) return null;
  const isLast = instances.every((one) => one.listed === (one === instance));
  const unlisted = instance.listed ? "" : `it is still not listed: ${instance.reasons.join("; ")}`;
  return { isDrained: hasOwnDrain(instance), emptied: isLast ? [service] : [], unlisted };
}

type Labels = Record<`__meta_kvorum_${"service" | "node" | "health" | "drained"}`, string>;

async function readNode(name: string, signal?: AbortSignal) {
  // Only the route for Prometheus returns the instances of all services in one response.
  const [{ nodes }, targets] = await Promise.all([
    get<{ nodes: NodeReport[] }>("nodes", {}, signal),
    get<{ labels: Labels }[]>("prometheus/targets", {}, signal),
  ]);
  const node = nodes.find((one) => one.name === name);
  if (node === undefined) return null;
  const { listed = [], others = [] } = Object.groupBy(
    targets.map(({ labels }) => labels),
    (one) =>
      one.__meta_kvorum_health !== "critical" && one.__meta_kvorum_drained !== "true"
        ? "listed"
        : "others",
  );
  const left = others.filter((one) => one.__meta_kvorum_node === name);
  const services = [...new Set(left.map((one) => one.__meta_kvorum_service))].join(", ");
  const unlisted =
    left.length === 0
      ? ""
      : `${formatCount(left.length, "instance")} on it ${left.length === 1 ? "is" : "are"} still not listed (${services})`;
  const emptied = [...Map.groupBy(listed, (one) => one.__meta_kvorum_service)]
    .filter(([, instances]) => instances.every((one) => one.__meta_kvorum_node === name))
    .map(([service]) => service);
  return { isDrained: node.drain !== null, emptied, unlisted };
}

function Emptied({ emptied }: Impact) {
  if (emptied.length === 0) return null;
  return (
    <Notice tone="warning" title="No other instance is listed">
      <SafeText text={`Clients will not find ${emptied.join(", ")} at all.`} maxLength={300} />
    </Notice>
  );
}

const basis = (impact: Impact | null) => impact && [impact.isDrained, impact.emptied];

const drain = defineDialog({
  id: "drain",
  title: "Drain",
  basis,
  read: (target: Target, signal) => target.read(signal),
  render(target, impact) {
    if (impact === null) return `${target.name} is no longer registered.`;
    if (impact.isDrained) return `${target.name} has been drained.`;
    return <DrainDialog target={target} impact={impact} />;
  },
});

function DrainDialog({ target, impact }: { target: Target; impact: Impact }) {
  const [reason, setReason] = useState("");
  const action = async ({ signal }: Attempt) => {
    await call("PUT", `${target.path}/drain`, { query: { reason }, signal });
    toast(`Drained ${target.name}`);
    target.onDone();
  };
  return (
    <FormDialog title={`Drain ${visible(target.name)}`} submitLabel="Drain" action={action}>
      <p>Clients stop finding {target.effect} until you resume it. Checks keep running.</p>
      <Emptied {...impact} />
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

const deregister = defineDialog({
  id: "deregister",
  title: "Deregister",
  basis,
  read: (target: Target, signal) => target.read(signal),
  render({ path, name, onDone }, impact) {
    if (impact === null) return `${name} is no longer registered.`;
    const action = async ({ signal }: Attempt) => {
      await call("DELETE", path, { signal });
      toast(`Deregistered ${name}`);
      onDone();
    };
    return (
      <FormDialog
        title={`Deregister ${visible(name)}`}
        submitLabel="Deregister"
        isDanger
        action={action}
      >
        <p>
          The instance and its checks are deleted. An agent or an application may register it again.
        </p>
        <Emptied {...impact} />
      </FormDialog>
    );
  },
});

function resume({ path, name, read, onDone }: Target): void {
  runWithToast(`Resuming ${name}…`, async () => {
    await call("DELETE", `${path}/drain`);
    onDone();
    const impact = await read().catch((cause) => {
      throw withTitle(`Resumed ${name}, but its state cannot be read`, cause);
    });
    if (!impact?.unlisted) toast(`Resumed ${name}`);
    else toast(`Resumed ${name}, but ${impact.unlisted}`, { tone: "warning" });
  });
}

export function InstanceActions({
  instance,
  onDone,
}: {
  instance: InstanceReport;
  onDone(): void;
}) {
  const target: Target = {
    path: instancePath(instance),
    name: `${instance.service}/${instance.id}`,
    effect: "this instance",
    read: (signal) => readInstance(instance, signal),
    onDone,
  };
  const isDrained = hasOwnDrain(instance);
  return (
    <Menu
      label={`Actions for ${visible(instance.id)}`}
      items={[
        instance.hasDefinition &&
          !isDrained && { title: "Drain", icon: CirclePause, run: () => drain.open(target) },
        isDrained && { title: "Resume", icon: CirclePlay, run: () => resume(target) },
        { title: "Deregister", icon: Trash2, isDanger: true, run: () => deregister.open(target) },
      ]}
    />
  );
}

export function NodeAction({ node, onDone }: { node: NodeReport; onDone(): void }) {
  if (!canWrite(nodeDrainKey(node.name))) return null;
  const target: Target = {
    path: `nodes/${segment(node.name)}`,
    name: node.name,
    effect: "the instances on this node",
    read: (signal) => readNode(node.name, signal),
    onDone,
  };
  const [verb, run] =
    node.drain === null ? (["Drain", drain.open] as const) : (["Resume", resume] as const);
  return (
    <Button isSmall label={`${verb} ${visible(node.name)}`} onClick={() => run(target)}>
      {verb}
    </Button>
  );
}
