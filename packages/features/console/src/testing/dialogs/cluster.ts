import { freePorts } from "@kvorum/testkit";
import type { Member } from "../../pages/backups/types.ts";
import type { Cluster } from "../../pages/overview/cluster.ts";
import { type Context, rpc, type Scenarios } from "./scenario.ts";

const unusedUrl = async () => `http://127.0.0.1:${(await freePorts(1))[0]}`;

function removeLearnersAfterwards(context: Context): void {
  context.defer(async () => {
    const { members } = await context.fixture.api<Cluster>("GET", "cluster");
    for (const { id } of members.filter(({ isLearner }) => isLearner))
      await rpc(context, "cluster/member/remove", { ID: `${BigInt(`0x${id}`)}` });
  });
}

/** Adds a learner that never starts. */
async function addLearner(context: Context) {
  const url = await unusedUrl();
  const { member } = await rpc<{ member: { ID: string } }>(context, "cluster/member/add", {
    peerURLs: [url],
    isLearner: true,
  });
  return { ID: member.ID, name: BigInt(member.ID).toString(16), url };
}

async function openForLearner(context: Context, item: string) {
  removeLearnersAfterwards(context);
  const learner = await addLearner(context);
  await context.visit("overview");
  await context.choose(learner.name, item);
  const change = async () => {
    await rpc(context, "cluster/member/remove", { ID: learner.ID });
    return "is no longer a member";
  };
  return { ...learner, change };
}

async function openAddMember(context: Context): Promise<void> {
  removeLearnersAfterwards(context);
  await context.visit("overview");
  await context.click("Add member");
  await context.fill("Name", context.name);
  await context.fill("Peer URLs", await unusedUrl());
}

export const clusterScenarios: Scenarios = {
  async compact(context) {
    await context.fixture.put({ [context.name]: "1" });
    const revision = await context.fixture.put({ [context.name]: "2" });
    await context.visit("overview");
    await context.click("Compact");
    await context.fill("Past revisions to keep", "0");
    return {
      async change() {
        await rpc(context, "kv/compaction", { revision });
        return /There is no history to compact|will start at revision/;
      },
    };
  },
  async defragment(context) {
    const { cluster } = context.fixture;
    await cluster.moveLeader(cluster.members[0]!);
    await context.visit("overview");
    await context.click("Defragment");
    return { change: () => cluster.moveLeader(cluster.members[1]!).then(() => /m\d, m\d, m2,/) };
  },
  async "download-snapshot"({ visit, click }) {
    await visit("overview");
    await click("Snapshot");
    return { kind: "read" };
  },
  async disarm(context) {
    const alarm = (action: string, index: number) =>
      rpc(context, "maintenance/alarm", {
        action,
        alarm: "NOSPACE",
        memberID: `${context.fixture.cluster.members[index]!.id}`,
      });
    context.defer(() => Promise.all([alarm("DEACTIVATE", 0), alarm("DEACTIVATE", 1)]));
    await alarm("ACTIVATE", 0);
    await context.visit("overview");
    await context.click("Disarm");
    return { change: () => alarm("ACTIVATE", 1).then(() => /The alarm names m\d, m\d\./) };
  },
  async "add-member"(context) {
    await openAddMember(context);
    return {
      async change() {
        const peerURLs = [await context.page.getByLabel("Peer URLs").inputValue()];
        await rpc(context, "cluster/member/add", { peerURLs, isLearner: true });
        return "Show its flags";
      },
    };
  },
  async "start-member"(context) {
    await openAddMember(context);
    await context.click("Add member");
    return { kind: "local" };
  },
  async "change-peer-urls"(context) {
    const { ID, url } = await openForLearner(context, "Change peer URLs");
    await context.fill("Peer URLs", `${url}, ${await unusedUrl()}`);
    return {
      async change() {
        const added = await unusedUrl();
        await rpc(context, "cluster/member/update", { ID, peerURLs: [url, added] });
        return `This removes ${added}.`;
      },
    };
  },
  promote: (context) => openForLearner(context, "Promote"),
  async "remove-member"(context) {
    const { name, change } = await openForLearner(context, "Remove");
    await context.fill(`Type ${name} to confirm`, name);
    return { change };
  },
  async "make-leader"({ fixture: { cluster }, visit, choose }) {
    await cluster.moveLeader(cluster.members[0]!);
    await visit("overview");
    await choose("m2", "Make leader");
    return {
      change: () => cluster.moveLeader(cluster.members[1]!).then(() => "m2 is already the leader."),
    };
  },
  async "back-up-now"({ fixture, page, visit, click, defer }) {
    await visit("backups");
    await click("Back up now");
    return {
      async change() {
        defer(() => page.unrouteAll({ behavior: "ignoreErrors" }));
        // A real failure takes seconds to appear and to clear. See backups.integration.test.ts.
        const { members } = await fixture.api<{ members: Member[] }>("GET", "backups/status");
        const member = members.find(({ backup }) => backup !== null)!;
        const backup = { ...member.backup, errors: { segment: "the disk is full" } };
        const json = { members: [{ ...member, backup }] };
        await page.route("**/backups/status", (route) => route.fulfill({ json }));
        return "the disk is full";
      },
    };
  },
  async "restore-command"({ fixture, page, visit }) {
    await fixture.api("POST", "backups");
    await visit("backups");
    await page.getByRole("button", { name: "Restore command" }).first().click();
    return { kind: "local" };
  },
};
