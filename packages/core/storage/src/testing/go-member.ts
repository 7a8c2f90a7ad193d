/** Go etcd 3.4 on data directories that the interop tests read and write. */

import { skipWithoutGo34 } from "@kvorum/base/testing";
import { MemberProcess, referenceServer, TemporaryDirectory } from "@kvorum/testkit";

export const skipWithoutGo: string | false = skipWithoutGo34("etcd", "etcdctl");

const directories: TemporaryDirectory[] = [];
const members: MemberProcess[] = [];

/** Kills all Go members and removes their directories. Call it in a test file's `after` hook. */
export async function cleanUpGoMembers(): Promise<void> {
  for (const member of members.splice(0)) await member.dispose();
  for (const directory of directories.splice(0)) directory.remove();
}

export function freshDirectory(): string {
  const directory = TemporaryDirectory.create({ name: "interop" });
  directories.push(directory);
  return directory.path;
}

export async function startGoMember(
  dataDirectory: string,
  ...flags: string[]
): Promise<MemberProcess> {
  const member = await MemberProcess.start({
    command: referenceServer()!,
    name: "go",
    dataDirectory,
    flags: ["--heartbeat-interval=20", "--election-timeout=200", ...flags],
  });
  members.push(member);
  return member;
}

export async function callGateway(
  member: MemberProcess,
  path: string,
  request: object,
): Promise<Record<string, unknown>> {
  const response = await fetch(member.clientUrl + path, {
    method: "POST",
    body: JSON.stringify(request),
  });
  const body = (await response.json()) as Record<string, unknown>;
  if (!response.ok) throw new Error(`${path}: ${JSON.stringify(body)}`);
  return body;
}

export async function putKey(member: MemberProcess, key: string, value: string): Promise<void> {
  const base64 = (text: string): string => Buffer.from(text).toString("base64");
  await callGateway(member, "/v3/kv/put", { key: base64(key), value: base64(value) });
}
