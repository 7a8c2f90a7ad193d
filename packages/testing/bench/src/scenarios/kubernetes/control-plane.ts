/**
 * The cost of one member under a Kubernetes control plane with kubeadm's flags and probes. Simulated
 * nodes join and idle, pods are created and rolled, the API server restarts, and everything is deleted.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { freePorts, PeerProcess, until } from "@kvorum/testkit";
import { LoadError } from "../../load-run.ts";
import { processUsage, writtenBytes } from "../../process-usage.ts";
import { missingForLoopDisk, mountLoopDisk } from "../disks/loop-disk.ts";
import { type Figure, pidsOf, type Scenario, type ScenarioSite } from "../scenario.ts";
import { startTlsCluster } from "../tls-cluster.ts";
import { API_SERVER, ApiServer } from "./api-server.ts";
import { SimulatedNodes } from "./simulated-nodes.ts";

const SIZES = {
  full: { nodes: 200, deployments: 20, replicas: 50, idleMs: 20_000 },
  quick: { nodes: 1, deployments: 1, replicas: 2, idleMs: 0 },
};
const NAMESPACE = "/api/v1/namespaces/load";
const DEPLOYMENTS = "/apis/apps/v1/namespaces/load/deployments";
const SAMPLE_INTERVAL_MS = 250;
const PHASE_LIMIT_MS = 600_000;

interface List<Item> {
  readonly items: readonly Item[];
}

const NAME = "control plane";
const NEEDS = "kube-controller-manager";

export const controlPlaneScenarios: readonly Scenario[] = [
  { name: NAME, needs: NEEDS, run: (site) => measure(site) },
  deviceScenario(`${NAME} on ext4`, true),
  { ...deviceScenario(`${NAME} on ext4 without a journal`, false), runsOnce: true },
];

/** Counts what the device receives. A process's counter omits the file system's journal. */
function deviceScenario(name: string, hasJournal: boolean): Scenario {
  return {
    name,
    needs: NEEDS,
    findMissing: missingForLoopDisk,
    async run(site) {
      const disk = await mountLoopDisk(site, hasJournal);
      await measure(site, disk.path);
      const value = (await disk.writtenBytes()) / 1e6;
      return [{ name: "bytes written to the device", value, unit: "MB", better: "less" }];
    },
  };
}

async function measure(site: ScenarioSite, dataParent?: string): Promise<Figure[]> {
  const metricsUrl = `http://127.0.0.1:${(await freePorts(1))[0]}`;
  const { cluster, endpoints, clientFlags } = await startTlsCluster(site, {
    size: 1,
    sharesPort: true,
    keyType: "RSA-2048",
    dataParents: dataParent === undefined ? undefined : [dataParent],
    flags: [
      `--listen-metrics-urls=${metricsUrl}`,
      "--feature-gates=InitialCorruptCheck=true",
      "--snapshot-count=10000",
      "--watch-progress-notify-interval=5s",
    ],
  });
  const usage = () => processUsage(pidsOf(cluster)[0]!)!;
  let peakBytes = 0;
  const [pid] = pidsOf(cluster) as [number];
  repeat(site, SAMPLE_INTERVAL_MS, () => {
    peakBytes = Math.max(peakBytes, processUsage(pid)?.anonymousBytes ?? 0);
  });
  // The probes only add their cost. A member that fails would fail the workload.
  const probe = (path: string) => () =>
    Promise.allSettled([fetch(metricsUrl + path).then((response) => response.text())]);
  repeat(site, 1000, probe("/readyz"));
  repeat(site, 10_000, probe("/livez"));

  const [ca, cert, key] = clientFlags.map((flag) => flag.slice(flag.indexOf("=") + 1));
  const api = await ApiServer.start(site, [
    `--etcd-servers=${endpoints.join()}`,
    ...[`--etcd-cafile=${ca}`, `--etcd-certfile=${cert}`, `--etcd-keyfile=${key}`],
    // Every minute instead of every five, so that a run includes compactions.
    "--etcd-compaction-interval=1m",
    "--authorization-mode=Node,RBAC",
    "--enable-admission-plugins=NodeRestriction",
  ]);
  startControllers(site, api);
  await runWorkload(site, api);
  return [
    { name: "CPU", value: usage().cpuMs / 1000, unit: "s", better: "less" },
    { name: "peak anonymous memory", value: peakBytes / 1e6, unit: "MB", better: "less" },
    {
      name: "bytes written by the process",
      value: writtenBytes(pid) / 1e6,
      unit: "MB",
      better: "less",
    },
  ];
}

function repeat(site: ScenarioSite, intervalMs: number, action: () => unknown): void {
  const timer = setInterval(action, intervalMs);
  site.onDispose(async () => clearInterval(timer));
}

function startControllers(site: ScenarioSite, api: ApiServer): void {
  const flags = [
    ...[`--kubeconfig=${api.kubeconfigFile}`, "--secure-port=0"],
    ...["--kube-api-qps=100", "--kube-api-burst=100"],
    // The leases are renewed as often as by default, but outlast a restart on a busy host.
    ...["--leader-elect-lease-duration=240s", "--leader-elect-renew-deadline=200s"],
  ];
  const controllers = [
    new PeerProcess("kube-scheduler", flags),
    new PeerProcess("kube-controller-manager", [
      ...flags,
      "--node-monitor-grace-period=5m",
      `--root-ca-file=${api.caFile}`,
      `--service-account-private-key-file=${api.accountKeyFile}`,
    ]),
  ];
  for (const controller of controllers) site.onDispose(() => controller.stop());
}

async function runWorkload(site: ScenarioSite, api: ApiServer): Promise<void> {
  const { isQuick } = site.options;
  const { nodes: nodesCount, deployments, replicas, idleMs } = isQuick ? SIZES.quick : SIZES.full;
  const nodes = new SimulatedNodes(api);
  site.onDispose(() => nodes.stop());
  const list = async <Item>(path: string) => (await api.call<List<Item>>("GET", path)).items;
  const waitFor = (what: string, condition: () => Promise<boolean>) =>
    until(
      async () => {
        if (nodes.failure !== null) throw nodes.failure;
        return await condition();
      },
      { what, intervalMs: isQuick ? 200 : 1000, limitMs: PHASE_LIMIT_MS },
    );
  const rollOut = async (version: number): Promise<void> => {
    type Deployment = { status: Record<string, number> };
    const isDone = ({ status }: Deployment) =>
      status["observedGeneration"] === version &&
      ["replicas", "updatedReplicas", "availableReplicas"].every((one) => status[one] === replicas);
    await waitFor("the rollout", async () => (await list<Deployment>(DEPLOYMENTS)).every(isDone));
    type Pod = { spec: { containers: [{ image: string }] } };
    let pods: readonly Pod[] = [];
    await waitFor("the old pods", async () => {
      pods = await list<Pod>("/api/v1/pods");
      return pods.length === deployments * replicas;
    });
    if (!pods.every(({ spec }) => spec.containers[0].image.endsWith(`:${version}`)))
      throw new LoadError(`${API_SERVER} lists pods of another version than ${version}`);
  };

  await api.call("POST", "/api/v1/namespaces", { metadata: { name: "load" } });
  await waitFor(
    "the controllers",
    async () => (await list(`${NAMESPACE}/serviceaccounts`)).length > 0,
  );
  await nodes.add(nodesCount);
  await sleep(idleMs);
  const names = Array.from({ length: deployments }, (_, index) => `app-${index}`);
  for (const name of names) {
    const [metadata, selector] = [{ name }, { app: name }];
    await api.call("POST", `${NAMESPACE}/services`, {
      metadata,
      spec: { selector, ports: [{ port: 8080 }] },
    });
    const spec = { replicas, selector: { matchLabels: selector }, template: podTemplate(name, 1) };
    await api.call("POST", DEPLOYMENTS, { metadata, spec });
  }
  await rollOut(1);
  for (const name of names)
    await api.call("PATCH", `${DEPLOYMENTS}/${name}`, { spec: { template: podTemplate(name, 2) } });
  await rollOut(2);
  // The remaining steps mostly wait for Kubernetes' timers.
  if (isQuick) return;
  await api.restart();
  await rollOut(2);
  await api.call("DELETE", NAMESPACE);
  await waitFor("the deletion", async () => {
    const namespaces = await list<{ metadata: { name: string } }>("/api/v1/namespaces");
    return namespaces.every(({ metadata }) => metadata.name !== "load");
  });
}

function podTemplate(name: string, version: number): object {
  const probe = { httpGet: { path: "/healthz", port: 8080 } };
  const container = {
    name: "app",
    image: `registry.invalid/team/${name}:${version}`,
    ports: [{ name: "http", containerPort: 8080 }],
    env: Array.from({ length: 8 }, (_, at) => ({ name: `SETTING_${at}`, value: `value-${at}` })),
    resources: { requests: { cpu: "100m", memory: "128Mi" }, limits: { memory: "256Mi" } },
    readinessProbe: probe,
    livenessProbe: probe,
  };
  return { metadata: { labels: { app: name } }, spec: { containers: [container] } };
}
