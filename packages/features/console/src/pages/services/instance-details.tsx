import type { InstanceReport } from "@kvorum/catalog";
import { setParams } from "../../navigation/router.ts";
import { Dialog } from "../../ui/dialog.tsx";
import { Facts } from "../../ui/layout.tsx";
import { SafeText } from "../../ui/safe-text.tsx";
import { Notice } from "../../ui/states.tsx";
import { Checks, Reasons, StateBadge, Tags } from "./parts.tsx";

export function Details({ instance }: { instance: InstanceReport }) {
  const { listed, reasons, checks, checker, node, tags } = instance;
  const metadata = Object.entries(instance.metadata).map(([key, value]) => `${key}=${value}`);
  return (
    <Dialog
      title={<SafeText text={instance.id} />}
      onClose={() => setParams({ id: undefined })}
      isWide
    >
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
