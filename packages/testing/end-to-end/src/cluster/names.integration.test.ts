/**
 * Tests members that address each other by host name, with a DNS server that responds late,
 * incorrectly or not at all. An unresolvable name must affect only its own member, and members that
 * have connected before must reconnect without DNS. One member restarts at a different address.
 */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { NameServer } from "@kvorum/base/testing";
import {
  ClusterMember,
  clusterPrograms,
  HANG_LIMIT_MS,
  NamespaceNetwork,
  pause,
  skipWithoutPrograms,
  TemporaryDirectory,
} from "@kvorum/testkit";

const NAMES = ["m1", "m2", "m3"];
/** Index of the namespace that the second member moves to. */
const NEW_PLACE = 3;
const NO_MEMBER = 4;
/** A pause that is long enough for both ends of a peer connection to drop it. */
const PAUSE_MS = 6_000;
const LATE_MS = 1_000;

const skip = skipWithoutPrograms(["kvorum"]) || NamespaceNetwork.skip();

test("two of three members keep serving despite DNS failures", { skip }, async (t) => {
  using network = NamespaceNetwork.create(NO_MEMBER + 1);
  using directory = TemporaryDirectory.create({ name: "names" });
  const places = new Map(NAMES.map((name, i) => [`${name}.test`, [network.address(i)]]));
  places.delete("m3.test");
  const server = await NameServer.listen((name) => places.get(name) ?? null, {
    host: network.harnessAddress,
    port: 53,
  });
  const resolverFile = join(directory.path, "resolv.conf");
  writeFileSync(resolverFile, `nameserver ${network.harnessAddress}\n`);
  const [command] = clusterPrograms(["kvorum"]);
  const placeOf = (name: string, place: number): ClusterMember["place"] => ({
    host: network.address(place),
    clientPort: 2379,
    peerPort: 2380,
    launcher: [
      ...network.launcher(place),
      // `ip netns exec` uses a private mount namespace, so the host does not see this mount.
      "sh",
      "-c",
      'mount --bind "$0" /etc/resolv.conf && exec "$@"',
      resolverFile,
    ],
    advertisedPeerUrl: `http://${name}.test:2380`,
  });
  const initialCluster = NAMES.map((name) => `${name}=http://${name}.test:2380`).join(",");
  const members = NAMES.slice(0, 2).map(
    (name, i) =>
      new ClusterMember({
        name,
        command: command!,
        place: placeOf(name, i),
        flags: [],
        parentDirectory: null,
        bootstrap: { initialCluster, state: "new" },
      }),
  );
  const [first, second] = members as [ClusterMember, ClusterMember];
  const serving = async (what: string): Promise<void> => {
    const sinceMs = performance.now();
    await Promise.all(members.map((member) => member.serving(HANG_LIMIT_MS)));
    t.diagnostic(`${what}: serving after ${(performance.now() - sinceMs).toFixed(0)} ms`);
  };
  const standStill = async (): Promise<void> => {
    first.pause();
    await pause(PAUSE_MS);
    first.resume();
  };
  try {
    for (const member of members) member.launch();
    await serving("the third name has no answer");

    server.script = () => null;
    await standStill();
    await serving("no name has an answer, after a pause");

    server.script = () => [network.address(NO_MEMBER)];
    await standStill();
    await serving("all answers are wrong, after a pause");

    await second.kill();
    second.place = placeOf("m2", NEW_PLACE);
    places.set("m2.test", [network.address(NEW_PLACE)]);
    server.script = async (name) => {
      await pause(LATE_MS);
      return places.get(name) ?? null;
    };
    second.launch();
    await serving("one is at another address, and answers are late");
  } catch (error) {
    throw new Error(`${first.output.slice(-4000)}\n---\n${second.output.slice(-4000)}`, {
      cause: error,
    });
  } finally {
    await Promise.all(members.map((member) => member.dispose({ keepFiles: false })));
    await server.close();
  }
});
