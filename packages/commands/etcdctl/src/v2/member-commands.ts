/** `member` and `cluster-health`. docs/spec/etcdctl-v2.md 6, 7. */

import type { Call, Run } from "./command.ts";
import { ExitCode, Failure, plainFailure } from "./failures.ts";
import { ClusterError, type HttpRequest, type HttpResponse } from "./http-client.ts";
import { connectionFailure, synchronise } from "./session.ts";

interface Member {
  readonly id: string;
  readonly name: string;
  readonly peerURLs: readonly string[];
  readonly clientURLs: readonly string[];
}

const SECONDS_BETWEEN_CHECKS = 10;
const REMOVAL_GUIDE =
  "https://github.com/etcd-io/etcd/blob/master/Documentation/runtime-configuration.md" +
  "#remove-a-member";

export const list: Run = async (call) => {
  if (call.args.length > 0) throw plainFailure("No arguments accepted");
  await synchronise(call.session, call.globals);
  const members = await readMembers(call);
  let leader: Member;
  try {
    const response = await call.session.client.send({ method: "GET", path: "/v2/members/leader" });
    leader = JSON.parse(response.body) as Member;
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    throw plainFailure(`Failed to get leader:  ${error.message}`);
  }
  for (const { id, name, peerURLs, clientURLs } of members) {
    const peers = `peerURLs=${peerURLs.join(",")}`;
    const line =
      name === ""
        ? `${id}[unstarted]: ${peers}`
        : `${id}: name=${name} ${peers} clientURLs=${clientURLs.join(",")} ` +
          `isLeader=${id === leader.id}`;
    call.session.terminal.writeOut(`${line}\n`);
  }
  return ExitCode.Success;
};

export const add: Run = async (call) => {
  const [name, peerUrl, ...rest] = call.args;
  if (name === undefined || peerUrl === undefined || rest.length > 0) {
    throw plainFailure("Provide a name and a single member peerURL");
  }
  await synchronise(call.session, call.globals);
  const response = await sendRequest(call, {
    method: "POST",
    path: "/v2/members",
    ...jsonBody({ peerURLs: [peerUrl] }),
  });
  if (response.status !== 201) throw rejection(response, [400, 409]);
  const added = JSON.parse(response.body) as Member;
  const cluster = (await readMembers(call)).flatMap((member) =>
    member.peerURLs.map((url) => `${member.id === added.id ? name : member.name}=${url}`),
  );
  call.session.terminal.writeOut(
    `Added member named ${name} with ID ${added.id} to cluster\n\n` +
      `ETCD_NAME="${name}"\nETCD_INITIAL_CLUSTER="${cluster.join(",")}"\n` +
      `ETCD_INITIAL_CLUSTER_STATE="existing"\n`,
  );
  return ExitCode.Success;
};

export const remove: Run = async (call) => {
  const { args, session } = call;
  if (args.length !== 1) throw plainFailure("Provide a single member ID");
  const id = args[0]!;
  await synchronise(session, call.globals);
  let members: readonly Member[];
  try {
    members = await readMembers(call);
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    throw plainFailure(`Error while verifying ID against known members: ${error.message}`);
  }
  if (!members.some((member) => member.id === id)) {
    const named = members.find(({ name }) => name === id);
    const hint =
      named === undefined
        ? ""
        : `Found a member named ${id}; if this is correct, please use its ID, eg:\n` +
          `\tetcdctl member remove ${named.id}\n` +
          `For more details, read the documentation at ${REMOVAL_GUIDE}\n\n`;
    throw plainFailure(`${hint}Couldn't find a member in the cluster with an ID of ${id}.`);
  }
  const response = await sendRequest(call, { method: "DELETE", path: `/v2/members/${id}` });
  if (response.status !== 204 && response.status !== 410) {
    const { message } = rejection(response, []);
    throw new Failure(
      ExitCode.BadArguments,
      `Received an error trying to remove member ${id}: ${message.trimEnd()}`,
    );
  }
  session.terminal.writeOut(`Removed member ${id} from cluster\n`);
  return ExitCode.Success;
};

export const update: Run = async (call) => {
  const [id, urls, ...rest] = call.args;
  if (id === undefined || urls === undefined || rest.length > 0) {
    throw plainFailure(
      "Provide an ID and a list of comma separated peerURL " +
        "(0xabcd http://example.com,http://example1.com)",
    );
  }
  await synchronise(call.session, call.globals);
  const response = await sendRequest(call, {
    method: "PUT",
    path: `/v2/members/${encodeURIComponent(id)}`,
    ...jsonBody({ peerURLs: urls.split(",") }),
  });
  if (response.status !== 204) throw rejection(response, [400, 404, 409]);
  call.session.terminal.writeOut(`Updated member with ID ${id} in cluster\n`);
  return ExitCode.Success;
};

export const clusterHealth: Run = async (call) => {
  const { terminal } = call.session;
  const isForever = call.options.flag("forever");
  const check = async (): Promise<number> => {
    call.session.client.forgetDeadline();
    let members: readonly Member[];
    try {
      members = await readMembers(call, ExitCode.ServerError);
    } catch (error) {
      terminal.writeOut("cluster may be unhealthy: failed to list members\n");
      throw error;
    }
    let healthyCount = 0;
    for (const member of members) if (await isHealthy(call, member)) healthyCount++;
    const summary =
      healthyCount === members.length ? "healthy" : healthyCount === 0 ? "unavailable" : "degraded";
    terminal.writeOut(`cluster is ${summary}\n`);
    return healthyCount === members.length ? ExitCode.Success : ExitCode.ClusterNotHealthy;
  };
  if (!isForever) return await check();
  return await new Promise((resolve, reject) => {
    terminal.onInterrupt(() => resolve(ExitCode.Success));
    const repeat = async (): Promise<void> => {
      for (;;) {
        await check();
        terminal.writeOut(`\nnext check after ${SECONDS_BETWEEN_CHECKS} second...\n\n`);
        await terminal.sleep(SECONDS_BETWEEN_CHECKS * 1000);
      }
    };
    repeat().catch(reject);
  });
};

async function isHealthy({ session }: Call, { id, clientURLs }: Member): Promise<boolean> {
  const { client, terminal } = session;
  if (clientURLs.length === 0) {
    terminal.writeOut(`member ${id} is unreachable: no available published client urls\n`);
    return false;
  }
  for (const url of clientURLs) {
    let response: HttpResponse;
    let health: unknown;
    try {
      response = await client.sendTo(url, { method: "GET", path: "/health" });
      ({ health } = JSON.parse(response.body) as { health: unknown });
    } catch (error) {
      if (!(error instanceof Error)) throw error;
      terminal.writeOut(`failed to check the health of member ${id} on ${url}: ${error.message}\n`);
      continue;
    }
    const isGood = health === "true" || health === true;
    const word = isGood ? "healthy" : "unhealthy";
    terminal.writeOut(`member ${id} is ${word}: got ${word} result from ${url}\n`);
    return isGood;
  }
  terminal.writeOut(`member ${id} is unreachable: [${clientURLs.join(" ")}] are all unreachable\n`);
  return false;
}

async function readMembers(
  call: Call,
  exitCode: number = ExitCode.BadArguments,
): Promise<readonly Member[]> {
  const response = await sendRequest(call, { method: "GET", path: "/v2/members" }, exitCode);
  if (response.status !== 200) throw rejection(response, []);
  return (JSON.parse(response.body) as { members: Member[] }).members;
}

export async function sendRequest(
  { session }: Call,
  request: HttpRequest,
  exitCode: number = ExitCode.BadArguments,
): Promise<HttpResponse> {
  try {
    return await session.client.send(request);
  } catch (error) {
    if (exitCode !== ExitCode.BadArguments || !(error instanceof Error)) {
      throw connectionFailure(error, exitCode);
    }
    const detail = error instanceof ClusterError ? error.detail : "";
    throw plainFailure(error.message + detail);
  }
}

/**
 * @param reported - the HTTP statuses for which the server's message is shown. For any other
 *   status, the status code is shown.
 */
export function rejection(response: HttpResponse, reported: readonly number[]): Failure {
  if (reported.includes(response.status)) {
    try {
      const { message } = JSON.parse(response.body) as { message: unknown };
      if (typeof message === "string") return plainFailure(message);
    } catch {
      // Not an etcd response. Report the status code instead.
    }
  }
  return plainFailure(`unexpected status code ${response.status}`);
}

export function jsonBody(value: object): { body: string; contentType: string } {
  return { body: JSON.stringify(value), contentType: "application/json" };
}
