/** Decides which values are masked by default. This is not access control. */

import { parseKubernetes } from "./kubernetes.ts";

const SECRET_NAME = /secret|passw(?:or)?d|credential|token(?![a-z])|(?:private|api)[-_]?key/i;

export function isSecret(key: string, value = ""): boolean {
  return SECRET_NAME.test(key) || parseKubernetes(key, value)?.kind === "Secret";
}
