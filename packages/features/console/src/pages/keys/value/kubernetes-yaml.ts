/** Shows Kubernetes objects as YAML. The schemas are large, so they are loaded on first use. */

import { toBytes } from "@kvorum/key-formats/bytes";
import type { DecodeOptions } from "@kvorum/kubernetes-objects";

export async function kubernetesYaml(value: string, options: DecodeOptions) {
  const { decodeObject, toYaml } = await import("@kvorum/kubernetes-objects");
  const { object, warning } = decodeObject(toBytes(value), options);
  return { text: toYaml(object).slice(0, -1), warning };
}

/**
 * Returns two versions of an object as YAML, or null if the YAML would hide their difference. An empty
 * value stands for a missing key.
 */
export async function comparableYaml(before: string, after: string) {
  for (const showsManagedFields of [false, true]) {
    const [a, b] = await Promise.all(
      [before, after].map((value) =>
        value === "" ? { text: "", warning: null } : kubernetesYaml(value, { showsManagedFields }),
      ),
    );
    if (a!.text !== b!.text || before === after)
      return { before: a!.text, after: b!.text, warning: b!.warning ?? a!.warning };
  }
  return null;
}
