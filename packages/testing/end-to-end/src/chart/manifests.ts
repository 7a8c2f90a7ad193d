/** Renders a Helm chart, and describes the parts of Kubernetes objects that the chart tests read. */

import { execFileSync } from "node:child_process";
import { parseAllDocuments } from "yaml";

export interface Container {
  readonly command: readonly string[];
  readonly args?: readonly string[];
  readonly envFrom?: readonly {
    readonly configMapRef?: { readonly name: string; readonly optional?: boolean };
    readonly secretRef?: { readonly name: string; readonly optional?: boolean };
  }[];
  readonly env: readonly {
    readonly name: string;
    readonly value?: string;
    /**
     * The source of the variable's value. If `secretKeyRef` is absent, the value is the pod's name.
     */
    readonly valueFrom?: {
      readonly secretKeyRef?: { readonly name: string; readonly key: string };
    };
  }[];
  readonly volumeMounts?: readonly { readonly name: string; readonly mountPath: string }[];
}

export interface PodSpec {
  readonly initContainers?: readonly Container[];
  readonly containers: readonly [Container];
  readonly volumes?: readonly {
    readonly name: string;
    readonly secret?: { readonly secretName: string };
    readonly configMap?: { readonly name: string };
  }[];
}

export interface Manifest {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: {
    readonly name: string;
    readonly annotations?: Readonly<Record<string, string>>;
  };
  readonly data?: Readonly<Record<string, string>>;
  readonly spec?: { readonly replicas: number; readonly template: { readonly spec: PodSpec } };
}

/** Renders the release `etcd` in the namespace `default`. @throws Error with Helm's output */
export function renderChart(chart: string, values: object, ...flags: string[]): Manifest[] {
  const text = execFileSync("helm", ["template", "etcd", chart, "--values=-", ...flags], {
    input: JSON.stringify(values),
    encoding: "utf8",
    stdio: "pipe",
    env: { ...process.env, KUBECONFIG: "/dev/null", HELM_NAMESPACE: "default" },
  });
  return parseAllDocuments(text).map((document) => document.toJS() as Manifest);
}

export function statefulSetOf(manifests: readonly Manifest[]): NonNullable<Manifest["spec"]> {
  return manifests.find(({ kind }) => kind === "StatefulSet")!.spec!;
}

/** The hooks of `event`, in the order in which Helm runs them. */
export function hooksOf(manifests: readonly Manifest[], event: string): Manifest[] {
  const weight = ({ metadata }: Manifest) => Number(metadata.annotations?.["helm.sh/hook-weight"]);
  return manifests
    .filter(({ metadata }) => metadata.annotations?.["helm.sh/hook"]?.split(",").includes(event))
    .sort((a, b) => weight(a) - weight(b));
}
