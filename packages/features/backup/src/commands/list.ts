import { formatSize } from "@kvorum/base";
import { adminMethod, type Block, defineRun } from "@kvorum/feature-kit/command";
import { type ChainSummary, summarize } from "../archive/summary.ts";
import { ADMIN_CALLS } from "../writer/status.ts";
import { hasArchive, withArchive } from "./archive.ts";
import { count } from "./count.ts";
import { callMember, withoutDefaultTimeout } from "./member-call.ts";

const listMethod = adminMethod<{ chains: ChainSummary[] }>(ADMIN_CALLS.list, "read");

export const run = defineRun(async (session) => {
  const chains = hasArchive(session)
    ? await withArchive(session, async (archive) => summarize(archive, await archive.chains()), {
        decrypts: false,
      })
    : (await callMember(session, listMethod, withoutDefaultTimeout(session))).chains;
  const blocks = chains.flatMap((chain) => ["", ...blocksOf(chain)]).slice(1);
  session.print({ chains }, chains.length === 0 ? ["The archive is empty."] : blocks);
});

function blocksOf(chain: ChainSummary): Block[] {
  const { name, clusterId, fulls, problems, ranges, segments, sizeBytes } = chain;
  const title = `Chain ${name}: ${count(fulls.length, "full snapshot")}, ${count(segments, "segment")}, ${formatSize(sizeBytes)}`;
  const notes = problems.map((problem) => `Problem: ${problem}`);
  if (fulls.length === 0) return [title, ...notes, "It cannot be restored."];
  if (chain.protected)
    notes.push("Retention keeps it, because the cluster was emptied or replaced afterwards.");
  // A member of an earlier release does not report the time.
  if (chain.currentAt && problems.length === 0)
    notes.push(`It held every write at ${chain.currentAt}.`);
  const span = (from: number, to: number) => (from === to ? from : `${from}-${to}`);
  return [
    `${title}, cluster ${clusterId}`,
    ...notes,
    {
      header: ["restorable from", "to", "revisions", "indexes"],
      rows: ranges.map(({ from, to }) => [
        from.time,
        to.time,
        span(from.revision, to.revision),
        span(from.index, to.index),
      ]),
    },
    {
      header: ["full snapshot", "revision", "index", "keys", "size", "encrypted"],
      rows: fulls.map((full) => [
        full.time,
        full.revision,
        full.index,
        full.keys,
        formatSize(full.sizeBytes),
        full.encrypted,
      ]),
    },
  ];
}
