import { isUtf8 } from "@kvorum/key-formats/bytes";
import {
  encryptionProvider,
  isKubernetesValue,
  parseKubernetes,
} from "@kvorum/key-formats/kubernetes";
import { isSecret } from "@kvorum/key-formats/secrets";
import { Copy } from "lucide";
import { useMemo, useState } from "preact/hooks";
import { useOnce } from "../../../api/hooks.ts";
import { Button } from "../../../ui/button.tsx";
import { Loaded, Notice } from "../../../ui/states.tsx";
import { Tabs } from "../../../ui/tabs.tsx";
import { copyText } from "../../../ui/transfer.ts";
import type { FullEntry } from "../data/store.ts";
import { Editor } from "../value/editor.tsx";
import { detectFormat, displayText, type Format } from "../value/formats.ts";
import { KubernetesView } from "../value/kubernetes-view.tsx";
import { kubernetesYaml } from "../value/kubernetes-yaml.ts";
import { Masked } from "../value/masked.tsx";
import { useYaml } from "../value/use-yaml.ts";
import { FORMAT_TABS } from "../value/value-input.tsx";

/** Shows a value without changing it. */
export function ValuePanel({
  entry: { key, value, revision },
}: {
  entry: Pick<FullEntry, "key" | "value"> & { revision?: number };
}) {
  const object = useMemo(() => parseKubernetes(key, value), [value]);
  // The Object view shows the data of a Secret or a ConfigMap without base64.
  const detected = useMemo(
    () => (object === null ? detectFormat(key, value) : object.data.length > 0 ? "object" : "yaml"),
    [value],
  );
  const [chosen, setChosen] = useState<Format | "object" | null>(null);
  const view = chosen === null || (chosen === "object" && !object) ? detected : chosen;
  const hexWidth = innerWidth > 1200 ? 16 : 8;
  const yaml = useYaml(view === "yaml" && !object && detectFormat(key, value) === "json", value);
  const text = useMemo(
    () =>
      view === "object" ? "" : (yaml?.jsonToYaml(value) ?? displayText(value, view, hexWidth)),
    [value, view, yaml],
  );
  const isMasked = useMemo(() => isSecret(key, value), [key, value]);
  const provider = encryptionProvider(value);
  return (
    <div class="stack value-panel">
      <div class="row">
        <Tabs<Format | "object">
          label="Format"
          isSegmented
          tabs={[object !== null && { id: "object", title: "Object" }, ...FORMAT_TABS]}
          selected={view}
          onSelect={setChosen}
        />
        <span class="grow" />
        {value === "" && <span class="muted">The value is empty.</span>}
        {value !== "" && isUtf8(value) && (
          <Button
            variant="ghost"
            icon={Copy}
            label="Copy the value"
            onClick={() => copyText(value, "value")}
          />
        )}
      </div>
      {provider && (
        <Notice>The Kubernetes API server has encrypted this object with {provider}.</Notice>
      )}
      {view === "object" ? (
        <KubernetesView object={object!} />
      ) : (
        <Masked isMasked={isMasked}>
          {object && view === "yaml" ? (
            <ObjectYaml
              value={value}
              revision={isKubernetesValue(key, value) ? revision : undefined}
            />
          ) : (
            <Editor label="Value" text={text} format={view} />
          )}
        </Masked>
      )}
    </div>
  );
}

function ObjectYaml({ value, revision }: { value: string; revision: number | undefined }) {
  const yaml = useOnce(() => kubernetesYaml(value, { revision }), [value, revision]);
  return (
    <Loaded resource={yaml}>
      {({ text, warning }) => (
        <>
          {warning && <Notice tone="warning">{warning}</Notice>}
          <Editor label="Value" text={text} format="yaml" />
        </>
      )}
    </Loaded>
  );
}
