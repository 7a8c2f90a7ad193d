import type { KubernetesObject, Pairs } from "@kvorum/key-formats/kubernetes";
import { isSecret } from "@kvorum/key-formats/secrets";
import { useMemo } from "preact/hooks";
import { Badge } from "../../../ui/badge.tsx";
import { Facts } from "../../../ui/layout.tsx";
import { SafeText } from "../../../ui/safe-text.tsx";
import { Masked } from "./masked.tsx";

export function KubernetesView({ object }: { object: KubernetesObject }) {
  const { kind, apiVersion, name, namespace, createdAt, uid, labels } = object;
  const facts = {
    Kind: kind,
    "API version": apiVersion,
    Name: name,
    Namespace: namespace,
    Created: createdAt,
    UID: uid,
  };
  // kubectl copies a Secret's data into an annotation.
  const isMasked = kind === "Secret";
  return (
    <div class="kubernetes-object">
      <Facts
        items={Object.entries(facts).map(
          ([label, text]) => text !== "" && [label, <SafeText key={label} text={text} />],
        )}
      />
      {labels.length > 0 && (
        <section class="stack">
          <h3>Labels</h3>
          <div class="row">
            {labels.map(([label, value]) => (
              <Badge key={label}>
                <SafeText text={`${label}=${value}`} />
              </Badge>
            ))}
          </div>
        </section>
      )}
      <PairList title="Data" pairs={object.data} isMasked={isMasked} />
      <PairList title="Annotations" pairs={object.annotations} isMasked={isMasked} />
    </div>
  );
}

function PairList({ title, pairs, isMasked }: { title: string; pairs: Pairs; isMasked: boolean }) {
  const masks = useMemo(
    () => pairs.map(([name, value]) => isMasked || isSecret(name, value)),
    [pairs, isMasked],
  );
  if (pairs.length === 0) return null;
  return (
    <section class="stack">
      <h3>{title}</h3>
      <dl class="pairs mono">
        {pairs.map(([name, value], index) => (
          <div key={name}>
            <dt class="muted">
              <SafeText text={name} />
            </dt>
            <dd>
              <Masked isMasked={masks[index]!} isInline>
                <SafeText text={value} isMultiline maxLength={20_000} />
              </Masked>
            </dd>
          </div>
        ))}
      </dl>
    </section>
  );
}
