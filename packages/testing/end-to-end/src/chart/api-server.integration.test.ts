import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { repositoryRoot, skipWithout } from "@kvorum/testkit";
import { ApiServer } from "./api-server.ts";
import { renderChart } from "./manifests.ts";

const CHART = join(repositoryRoot, "deploy/chart");
const STRICT_DRY_RUN = "?dryRun=All&fieldValidation=Strict";

const PLACEMENT = {
  nodeSelector: { disk: "ssd" },
  tolerations: [{ key: "dedicated", operator: "Equal", value: "etcd", effect: "NoSchedule" }],
  imagePullSecrets: [{ name: "registry" }],
};
const VALUES = {
  ...PLACEMENT,
  tlsSecret: "tls",
  auth: { enabled: false, rootPasswordSecret: "root" },
  audit: { enabled: true, policy: { rules: [{ level: "metadata" }] } },
  backup: { url: "s3://bucket/etcd", s3: { credentialsSource: "web-identity", sse: "AES256" } },
  restore: { enabled: true, revision: 2_000_000_001, ageIdentitySecret: "age" },
  serviceAccount: { create: true, annotations: { "eks.amazonaws.com/role-arn": "arn:role" } },
  serviceMonitor: { enabled: true, interval: "15s", labels: { release: "prometheus" } },
  podAnnotations: { team: "storage" },
  extraVolumes: [{ name: "ca", configMap: { name: "ca" } }],
  extraVolumeMounts: [{ name: "ca", mountPath: "/etc/ca" }],
};

/** A stand-in for the Prometheus Operator's definition. It does not validate the spec. */
const SERVICE_MONITORS = {
  metadata: { name: "servicemonitors.monitoring.coreos.com" },
  spec: {
    group: "monitoring.coreos.com",
    scope: "Namespaced",
    names: { kind: "ServiceMonitor", plural: "servicemonitors" },
    versions: [
      {
        name: "v1",
        served: true,
        storage: true,
        schema: {
          openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true },
        },
      },
    ],
  },
};

test("kube-apiserver accepts every object of the chart, and its pods are restricted", {
  skip: skipWithout("helm", "kube-apiserver"),
}, async () => {
  await using server = await ApiServer.start();
  await server.send(
    "POST",
    "/apis/apiextensions.k8s.io/v1/customresourcedefinitions",
    SERVICE_MONITORS,
  );
  const labels = { "pod-security.kubernetes.io/enforce": "restricted" };
  await server.send("POST", "/api/v1/namespaces", { metadata: { name: "store", labels } });
  const pathOf = (apiVersion: string, kind: string) =>
    `/${apiVersion === "v1" ? "api" : "apis"}/${apiVersion}/namespaces/store/${kind.toLowerCase()}s`;
  const get = async (apiVersion: string, kind: string, name: string) =>
    JSON.parse(await server.send("GET", `${pathOf(apiVersion, kind)}/${name}`));
  // No controller runs, so nothing else creates this account or completes the hook jobs.
  await server.send("POST", pathOf("v1", "ServiceAccount"), { metadata: { name: "default" } });

  const manifests = renderChart(CHART, VALUES);
  for (const manifest of [...manifests, ...renderChart(CHART, {})]) {
    if (manifest.kind === "ServiceMonitor") continue;
    await server.send(
      "POST",
      pathOf(manifest.apiVersion, manifest.kind) + STRICT_DRY_RUN,
      manifest,
    );
  }
  const release = ["etcd", CHART, "--namespace=store", "--no-hooks"];
  server.helm("helm", VALUES, "install", ...release);

  // The server validates some fields, such as volume mounts, only in a pod.
  const templates = manifests.flatMap(({ spec }) => spec?.template?.spec ?? []);
  assert.equal(templates.length, 3);
  for (const spec of templates) {
    const volumes = [
      ...(spec.volumes ?? []),
      { name: "data", persistentVolumeClaim: { claimName: "data" } },
    ];
    const pod = { metadata: { name: "pod" }, spec: { ...spec, volumes } };
    await server.send("POST", pathOf("v1", "Pod") + STRICT_DRY_RUN, pod);
    assert.deepEqual({ ...spec, ...PLACEMENT }, spec);
  }

  const { spec: pod } = (await get("apps/v1", "StatefulSet", "etcd")).spec.template;
  assert.equal(pod.serviceAccountName, "etcd");
  assert.ok(pod.initContainers[0].args.includes("--revision=2000000001"));
  const monitor = await get("monitoring.coreos.com/v1", "ServiceMonitor", "etcd");
  const { metadata, spec } = await get("v1", "Service", "etcd-peers");
  assert.deepEqual({ ...metadata.labels, ...monitor.spec.selector.matchLabels }, metadata.labels);
  assert.ok(
    spec.ports.some(({ name }: { name: string }) => name === monitor.spec.endpoints[0].port),
  );

  // Once the cluster exists, an upgrade no longer lets any pod bootstrap or restore.
  await server.send("POST", pathOf("v1", "ConfigMap"), { metadata: { name: "etcd-bootstrapped" } });
  server.helm("helm", { members: 5 }, "upgrade", ...release, "--reuse-values");
  assert.deepEqual(Object.keys((await get("v1", "ConfigMap", "etcd-cluster")).data), ["ETCD_JOIN"]);
});
