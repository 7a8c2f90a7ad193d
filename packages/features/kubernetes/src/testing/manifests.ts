/** Objects of many kinds, with the field types and strings that are easy to get wrong. */

const labels = { app: "shop" };
const container = {
  name: "web",
  image: "shop:1.10",
  args: ["--port=80", "-", "a: b", ""],
  ports: [{ name: "http", containerPort: 80 }],
  env: [
    { name: "A", valueFrom: { configMapKeyRef: { name: "sample", key: "on", optional: false } } },
  ],
  resources: { limits: { cpu: "500m", memory: "1Gi" }, requests: { cpu: "0.1" } },
  livenessProbe: { httpGet: { path: "/", port: "http" } },
  readinessProbe: { tcpSocket: { port: 80 } },
  securityContext: { runAsUser: 0, allowPrivilegeEscalation: false },
};
const pod = { containers: [container], priority: 0, volumes: [{ name: "tmp", emptyDir: {} }] };
const workload = {
  selector: { matchLabels: labels },
  template: { metadata: { labels }, spec: pod },
};
const job = { template: { spec: { ...pod, restartPolicy: "Never" } } };
const rules = [{ apiGroups: [""], resources: ["pods"], verbs: ["get", "*"] }];
const binding = {
  roleRef: { apiGroup: "rbac.authorization.k8s.io", kind: "ClusterRole", name: "sample" },
  subjects: [{ kind: "User", name: "system:alice" }],
};
const storage = { storage: "1Gi" };
const accessModes = ["ReadWriteOnce"];
const long = "word ".repeat(40).trim();
// biome-ignore format: a list of samples
const strings = [
  "", "yes", "1_000", "0x1F", "1e3", "1.2.3", "12:30", "2026-01-01", "null", "#x", "it's", "'q'", " a", "a ", "a\tb",
  "a\nb", "a\n", "a\n\n", " a\nb", "a \nb", "Åland 日本", "😀", "\x1b[0m", long, `{${long}`, `\t${long}  ${long}`,
];

const manifest = (
  apiVersion: string,
  kind: string,
  folder: string,
  body: object,
  name = "sample",
) => ({
  key: `/registry/${folder}/${name}`,
  object: { apiVersion, kind, metadata: { name, labels }, ...body },
});

// biome-ignore format: one line per kind
export const manifests = [
  manifest("v1", "Namespace", "namespaces", {}),
  manifest("v1", "ServiceAccount", "serviceaccounts/default", { automountServiceAccountToken: false }, "default"),
  manifest("v1", "ConfigMap", "configmaps/default", { data: { on: "1", A: "", _b: "", ...Object.fromEntries(strings.map((text, i) => [`k${i}`, text])) }, binaryData: { bin: "/wA=" } }),
  manifest("v1", "Secret", "secrets/default", { stringData: { password: "hunter2", empty: "" } }),
  manifest("v1", "Pod", "pods/default", { spec: pod }),
  manifest("v1", "Service", "services/specs/default", { spec: { selector: labels, ports: [{ port: 80, targetPort: "http" }] } }),
  manifest("v1", "Node", "minions", { spec: { taints: [{ key: "a", effect: "NoSchedule" }] }, status: { capacity: { cpu: "2" } } }),
  manifest("v1", "PersistentVolume", "persistentvolumes", { spec: { accessModes, capacity: storage, hostPath: { path: "/data" } } }),
  manifest("v1", "PersistentVolumeClaim", "persistentvolumeclaims/default", { spec: { accessModes, storageClassName: "", resources: { requests: storage } } }),
  manifest("v1", "Event", "events/default", { involvedObject: { kind: "Pod", namespace: "default", name: "sample" }, message: long, count: 2 }),
  manifest("apps/v1", "Deployment", "deployments/default", { spec: { ...workload, replicas: 0 } }),
  manifest("apps/v1", "StatefulSet", "statefulsets/default", { spec: workload }),
  manifest("apps/v1", "DaemonSet", "daemonsets/default", { spec: workload }),
  manifest("apps/v1", "ReplicaSet", "replicasets/default", { spec: workload }),
  manifest("apps/v1", "ControllerRevision", "controllerrevisions/default", { revision: 1, data: { spec: { a: [1, [2.5], null, {}] } } }),
  manifest("batch/v1", "Job", "jobs/default", { spec: job }),
  manifest("batch/v1", "CronJob", "cronjobs/default", { spec: { schedule: "*/5 * * * *", jobTemplate: { spec: job } } }),
  manifest("autoscaling/v2", "HorizontalPodAutoscaler", "horizontalpodautoscalers/default", { spec: { maxReplicas: 3, scaleTargetRef: { apiVersion: "apps/v1", kind: "Deployment", name: "sample" } } }),
  manifest("policy/v1", "PodDisruptionBudget", "poddisruptionbudgets/default", { spec: { maxUnavailable: "25%", selector: {} } }),
  manifest("networking.k8s.io/v1", "Ingress", "ingress/default", { spec: { rules: [{ http: { paths: [{ path: "/", pathType: "Prefix", backend: { service: { name: "sample", port: { number: 80 } } } }] } }] } }),
  manifest("networking.k8s.io/v1", "NetworkPolicy", "networkpolicies/default", { spec: { podSelector: {}, ingress: [{}] } }),
  manifest("rbac.authorization.k8s.io/v1", "ClusterRole", "clusterroles", { rules }),
  manifest("rbac.authorization.k8s.io/v1", "RoleBinding", "rolebindings/default", binding),
  manifest("coordination.k8s.io/v1", "Lease", "leases/default", { spec: { holderIdentity: "a", renewTime: "2026-01-01T00:00:00.000123Z" } }),
  manifest("storage.k8s.io/v1", "StorageClass", "storageclasses", { provisioner: "example.com/disk" }),
  manifest("scheduling.k8s.io/v1", "PriorityClass", "priorityclasses", { value: -5 }),
];
