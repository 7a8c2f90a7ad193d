/** Reads the settings that the members of an installed release would receive. */

import type { ApiServer } from "./api-server.ts";
import type { Container } from "./manifests.ts";

/** Values for `environment` that replace variables of the chart. */
export const OVERRIDES = {
  ETCD_QUOTA_BACKEND_BYTES: "8589934592",
  ETCD_AUTO_COMPACTION_RETENTION: "1h",
  ETCD_LISTEN_CLIENT_URLS: "http://[::]:2379",
};
export const SELF_REFERENCE = {
  ETCD_ADVERTISE_CLIENT_URLS: "$(ETCD_ADVERTISE_CLIENT_URLS),http://etcd.example:2379",
};

/** Returns the arguments and variables of the StatefulSet `name` in the namespace `default`. */
export async function liveSettings(
  server: ApiServer,
  name: string,
): Promise<Record<string, string>> {
  const path = `/apis/apps/v1/namespaces/default/statefulsets/${name}`;
  const [container] = JSON.parse(await server.send("GET", path)).spec.template.spec.containers;
  const { args = [], env } = container as Container;
  return { args: args.join(" "), ...effectiveVariables(env) };
}

/** As in the kubelet, `$(NAME)` refers to an earlier variable, and the last definition applies. */
function effectiveVariables(env: Container["env"]): Record<string, string> {
  const variables: Record<string, string> = {};
  for (const { name, value = "", valueFrom } of env) {
    const expanded = value.replace(/\$\$|\$\((\w+)\)/g, (text, reference?: string) =>
      reference === undefined ? "$" : (variables[reference] ?? text),
    );
    variables[name] = valueFrom === undefined ? expanded : "POD";
  }
  return variables;
}
