/** `kvorum top` */

import { GrpcStatus } from "@kvorum/base";
import { badArguments, CommandError, ExitCode } from "@kvorum/command-kit";
import { CALLERS_CALL, type CallersReport } from "@kvorum/feature-kit";
import { adminMethod, defineRun, type Session } from "@kvorum/feature-kit/command";
import { referencedTimers } from "@kvorum/http2";
import type { Etcd } from "@kvorum/library";
import { ClientError, pause } from "@kvorum/transport";
import { combine, type Failure, SORT_COLUMNS, topBlocks } from "./top-view.ts";

const CLEAR_SCREEN = "\x1b[H\x1b[2J";
const MIN_INTERVAL_MS = 100;
const reportCall = adminMethod<CallersReport>(CALLERS_CALL, "read");

export const run = defineRun(async (session) => {
  const { flags, terminal } = session;
  const column = SORT_COLUMNS.get(flags.string("sort"));
  if (column === undefined) {
    throw badArguments(`--sort must be one of ${[...SORT_COLUMNS.keys()].join(", ")}`);
  }
  const [count, intervalMs] = [flags.counter("top"), flags.durationMs("interval")];
  if (count < 1) throw badArguments("--top must be at least 1");
  if (intervalMs < MIN_INTERVAL_MS) throw badArguments("--interval must be at least 100ms");
  const isLive = terminal.isOutputInteractive && session.format !== "json" && !flags.bool("once");
  const members = await connect(session);
  for (let isFirst = true; !session.signal.aborted; isFirst = false) {
    const results = await Promise.all(members.map(([url, etcd]) => query(url, etcd)));
    if (session.signal.aborted) break;
    const failures = results.filter((result) => "error" in result);
    const reports = results.filter((result) => "callers" in result);
    if (reports.length === 0 && isFirst) {
      const lines = failures.map(({ endpoint, error }) => `${endpoint}: ${error}`);
      throw new CommandError(ExitCode.Error, lines.join("\n"));
    }
    const view = combine(reports, failures, { column, count });
    if (isLive) terminal.writeOut(CLEAR_SCREEN);
    session.print(view, topBlocks(view));
    if (!isLive) return failures.length === 0 ? ExitCode.Success : ExitCode.Error;
    await pause(intervalMs, session.signal, referencedTimers);
  }
  return ExitCode.Success;
});

async function connect(session: Session): Promise<(readonly [url: string, etcd: Etcd])[]> {
  let urls = (await session.connection()).endpoints;
  if (session.flags.bool("cluster")) {
    const { members } = await (await session.etcd()).raw.cluster.memberList({});
    urls = members.flatMap(({ clientURLs }) => clientURLs.slice(0, 1));
  }
  return await Promise.all(
    [...new Set(urls)].map(
      async (url) => [url, await session.lazyEtcd({ endpoints: [url] })] as const,
    ),
  );
}

async function query(endpoint: string, etcd: Etcd): Promise<CallersReport | Failure> {
  try {
    return await etcd.client.unary(reportCall, {});
  } catch (error) {
    if (!(error instanceof ClientError)) throw error;
    const isOff = error.status === GrpcStatus.Unimplemented;
    const advice = "usage is not tracked; start a Kvorum member with --usage-tracking";
    return { endpoint, error: isOff ? advice : error.message };
  }
}
