import type { InstanceReport } from "@kvorum/catalog";
import { get } from "../../api/client.ts";
import { route, setParams } from "../../navigation/router.ts";
import { Dialog, defineDialog } from "../../ui/dialogs/index.ts";
import { Facts } from "../../ui/layout.tsx";
import { SafeText } from "../../ui/safe-text.tsx";
import { Notice } from "../../ui/states.tsx";
import { servicePath } from "./catalog.ts";
import { Checks, Reasons, StateBadge, Tags } from "./parts.tsx";

type Name = Pick<InstanceReport, "service" | "id">;

const details = defineDialog({
  id: "instance",
  title: "Instance",
  async read({ service, id }: Name, signal) {
    const query = { datacenter: route.peek().params["datacenter"], stale: true };
    const { instances } = await get<{ instances: InstanceReport[] }>(
      servicePath(service),
      query,
      signal,
    );
    return instances.find((one) => one.id === id) ?? null;
  },
  render: ({ id }, instance) =>
    instance === null ? `${id} is not registered.` : <InstanceDialog instance={instance} />,
});

export function Details({ instance }: { instance: Name }) {
  return (
    <details.Inline
      key={instance.id}
      args={instance}
      onClose={() => setParams({ id: undefined })}
    />
  );
}

function InstanceDialog({ instance }: { instance: InstanceReport }) {
  const { listed, reasons, checks, checker, node, tags } = instance;
  const metadata = Object.entries(instance.metadata).map(([key, value]) => `${key}=${value}`);
  return (
    <Dialog title={<SafeText text={instance.id} />} isWide>
      {reasons.length > 0 && (
        <Notice tone="warning" title={listed ? "Listed, with a warning" : "Not listed"}>
          <Reasons reasons={reasons} />
        </Notice>
      )}
      <Facts
        items={[
          ["State", <StateBadge key="state" {...instance} />],
          ["Address", <SafeText key="address" text={instance.address} />],
          ["Weight", instance.weight],
          node !== "" && ["Node", <SafeText key="node" text={node} />],
          checker !== null && ["Checked by", <SafeText key="checker" text={checker} />],
          tags.length > 0 && ["Tags", <Tags key="tags" tags={tags} />],
          metadata.length > 0 && [
            "Metadata",
            <SafeText key="metadata" text={metadata.join(", ")} />,
          ],
        ]}
      />
      {checks.length > 0 ? (
        <Checks checks={checks} />
      ) : (
        <p class="muted">This instance has no checks.</p>
      )}
    </Dialog>
  );
}
