/** Tests the chart's quorum check on a kube-apiserver. No controller runs, so the test sets each status. */

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { IS_DRILL } from "@kvorum/base/testing";
import { repositoryRoot, skipWithout } from "@kvorum/testkit";
import { ApiServer, HELM_PROGRAMS } from "./api-server.ts";

const RELEASE = ["etcd", join(repositoryRoot, "deploy/chart"), "--no-hooks"];
const PODS = "/api/v1/namespaces/default/pods";
const SET = "/apis/apps/v1/namespaces/default/statefulsets/etcd";
const RBAC = "/apis/rbac.authorization.k8s.io/v1/namespaces/default";

interface Case {
  /** A character for each installed pod: `+` if it is ready. */
  readonly pods: string;
  readonly values?: object;
  readonly updateRevision?: string;
  readonly strategy?: string;
  readonly mayReadPods?: boolean;
  readonly error?: RegExp;
}

const SHORT_CASES: Record<string, Case> = {
  "the first pod is down": {
    pods: "-++",
    mayReadPods: true,
    error:
      /restart etcd-2.*Not ready: etcd-0\..*skipQuorumCheck=2.*Repair a pod through an upgrade/,
  },
  "the pods cannot be read": { pods: "-++", error: /set skipQuorumCheck=true/ },
  "the override is for this revision": { pods: "-++", values: { skipQuorumCheck: 2 } },
  "all pods are ready": { pods: "+++" },
  "the template is unchanged": { pods: "-++", values: { podAnnotations: {} } },
};

const ALL_CASES: Record<string, Case> = {
  ...SHORT_CASES,
  "two of five are down": { pods: "+-+-+", mayReadPods: true, error: /Not ready: etcd-1, etcd-3/ },
  "scaling down removes the spare": {
    pods: "-++++",
    values: { members: 3 },
    mayReadPods: true,
    error: /restart etcd-2/,
  },
  "scaling down removes the pod that is down": {
    pods: "+++-+",
    values: { members: 3 },
    mayReadPods: true,
  },
  "the pod that restarts first is down": { pods: "++-", mayReadPods: true },
  "the override is for an earlier revision": {
    pods: "-++",
    values: { skipQuorumCheck: 1 },
    error: /skipQuorumCheck/,
  },
  "the override is permanent": { pods: "-++", values: { skipQuorumCheck: true } },
  "one of five is down": { pods: "-++++" },
  "the quorum is already lost": { pods: "--+" },
  "there is one member": { pods: "+" },
  "a rollout is in progress": { pods: "-++", updateRevision: "next" },
  "pods are restarted manually": { pods: "-++", strategy: "OnDelete" },
  "members are added": { pods: "-++", values: { members: 5 } },
  "a member is recovered": { pods: "-++", values: { recover: { memberId: "abc" } } },
};

/** Lets the user `deployer` manage the chart's objects, but not read pods. */
async function addDeployer(server: ApiServer): Promise<void> {
  const metadata = { name: "deployer" };
  const resources = ["secrets", "configmaps", "services", "statefulsets", "poddisruptionbudgets"];
  await server.send("POST", `${RBAC}/roles`, {
    metadata,
    rules: [{ apiGroups: ["*"], verbs: ["*"], resources }],
  });
  await server.send("POST", `${RBAC}/rolebindings`, {
    metadata,
    roleRef: { kind: "Role", ...metadata },
    subjects: [{ kind: "User", ...metadata }],
  });
}

async function setState(
  server: ApiServer,
  { pods, updateRevision = "current", strategy = "RollingUpdate" }: Case,
): Promise<void> {
  const update = async (path: string, part: string, fields: object) => {
    const object = JSON.parse(await server.send("GET", path));
    await server.send("PUT", path, { ...object, [part]: { ...object[part], ...fields } });
  };
  const [replicas, readyReplicas] = [pods.length, pods.replaceAll("-", "").length];
  await update(SET, "spec", { replicas, updateStrategy: { type: strategy } });
  await update(`${SET}/status`, "status", {
    replicas,
    readyReplicas,
    currentRevision: "current",
    updateRevision,
  });
  for (const [ordinal, state] of [...pods].entries()) {
    const conditions = [
      { type: "PodScheduled", status: "True" },
      { type: "Ready", status: state === "+" ? "True" : "False" },
    ];
    await update(`${PODS}/etcd-${ordinal}/status`, "status", { conditions });
  }
}

test("an upgrade fails only if its first restart would cost the quorum", {
  skip: skipWithout("kube-apiserver", ...HELM_PROGRAMS),
}, async (t) => {
  await using server = await ApiServer.start(undefined, [
    "--authorization-mode=RBAC",
    "--disable-admission-plugins=ServiceAccount",
  ]);
  server.helm("helm", {}, "install", ...RELEASE);
  await addDeployer(server);
  const spec = { containers: [{ name: "etcd", image: "kvorum" }] };
  for (let ordinal = 0; ordinal < 5; ordinal++)
    await server.send("POST", PODS, { metadata: { name: `etcd-${ordinal}` }, spec });
  for (const [name, one] of Object.entries(IS_DRILL ? ALL_CASES : SHORT_CASES)) {
    await t.test(name, async () => {
      await setState(server, one);
      const values = {
        members: one.pods.length,
        podAnnotations: { changed: "yes" },
        ...one.values,
      };
      const flags = [
        "--dry-run=server",
        "--disable-openapi-validation",
        ...(one.mayReadPods ? [] : ["--kube-as-user=deployer"]),
      ];
      for (const program of IS_DRILL ? HELM_PROGRAMS : HELM_PROGRAMS.slice(-1)) {
        const upgrade = () => server.helm(program, values, "upgrade", ...RELEASE, ...flags);
        if (one.error) assert.throws(upgrade, one.error);
        else assert.match(upgrade(), /kind: StatefulSet/);
      }
    });
  }
});
