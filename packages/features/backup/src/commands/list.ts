import {
  type Archive,
  type Chain,
  type ChainSummary,
  hasArchive,
  isUsable,
  progressOf,
  summarize,
  withArchive,
} from "@kvorum/archive";
import { formatSize } from "@kvorum/base";
import { count } from "@kvorum/command-kit";
import { adminMethod, type Block, defineRun, type Session } from "@kvorum/feature-kit/command";
import { CHECKED_LIST_BYTES, CHECKED_LIST_SEGMENTS } from "../limits.ts";
import { checkListed } from "../verify/verify-listed.ts";
import { ADMIN_CALLS } from "../writer/status.ts";
import { callMember, withoutDefaultTimeout } from "./member-call.ts";

const listMethod = adminMethod<{ chains: ChainSummary[] }>(ADMIN_CALLS.list, "read");

const UNCHECKED =
  "Checksums were not verified, so a corrupt object may be unreported. To verify them, pass --from and --checksums.";

export const run = defineRun(async (session) => {
  const { chains, checksums } =
    hasArchive(session) || session.flags.bool("checksums")
      ? await withArchive(session, (archive) => list(session, archive), { decrypts: false })
      : {
          ...(await callMember(session, listMethod, withoutDefaultTimeout(session))),
          checksums: false,
        };
  const blocks = chains.flatMap((chain) => ["", ...blocksOf(chain)]).slice(1);
  if (!checksums) blocks.push("", UNCHECKED);
  session.print({ chains, checksums }, chains.length === 0 ? ["The archive is empty."] : blocks);
});

async function list(session: Session, archive: Archive) {
  const { flags, terminal } = session;
  const chains = await archive.chains();
  // Credentials that can list the archive, but cannot read any snapshot, are wrong.
  const [denied] = chains.flatMap(({ unreadable }) => unreadable);
  if (denied !== undefined && !chains.some(isUsable)) throw denied.error;
  const isSmall =
    chains.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0) <= CHECKED_LIST_BYTES &&
    chains.flatMap(({ segments }) => segments).length <= CHECKED_LIST_SEGMENTS;
  const checksums = flags.isChanged("checksums") ? flags.bool("checksums") : isSmall;
  const context = { archive, onProgress: progressOf(session) };
  const remaining: Chain[] = [];
  for (const chain of chains) {
    const checked = checksums
      ? await checkListed(context, chain, chains, () => terminal.wallMs())
      : chain;
    if (checked !== null) remaining.push(checked);
  }
  return { chains: await summarize(archive, remaining, terminal.wallMs()), checksums };
}

function blocksOf(chain: ChainSummary): Block[] {
  const { name, clusterId, fulls, problems, ranges, segments, sizeBytes } = chain;
  const title = `Chain ${name}: ${count(fulls.length, "full snapshot")}, ${count(segments, "segment")}, ${formatSize(sizeBytes)}`;
  const notes = problems.map((problem) => `Problem: ${problem}`);
  if (fulls.length === 0) return [title, ...notes, "It cannot be restored."];
  notes.push(...chain.holes.map((hole) => `Hole: ${hole}`));
  if (chain.protected)
    notes.push("Retention keeps it, because the cluster was emptied or replaced afterwards.");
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
