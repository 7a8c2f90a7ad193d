/**
 * Edits that make a valid history violate a guarantee. Each edit lists the kinds of violation that
 * the checkers must report. `apply` modifies the history in place, or returns false if the edit
 * cannot be applied to that history.
 */

import type { SeededRandom } from "@kvorum/base";
import type {
  CommittedRevision,
  History,
  Operation,
  OperationOf,
  WatchSegment,
} from "../history.ts";
import { didWrite, isLocal } from "../request-reach.ts";
import type { ViolationKind } from "../violation.ts";
import {
  appendRevision,
  byRevision,
  change,
  changeLogs,
  dropLastEvent,
  halveTxn,
  hasEvents,
  hasLater,
  hasUnknownDeletion,
  isPresentRead,
  isProgress,
  lastPuts,
  lastRevision,
  logEvents,
  type Mutable,
  moved,
  nameOf,
  places,
  placesOf,
  replaceEvents,
  revisionOf,
  sameRange,
  setHeader,
  setRevision,
  some,
  truncateLogs,
  withFirstKv,
} from "./history-edits.ts";

export interface BrokenPromise {
  readonly name: string;
  /** The checkers must report at least one of these kinds of violation. */
  readonly kinds: readonly ViolationKind[];
  readonly apply: (history: History, random: SeededRandom) => boolean;
}

export const brokenPromises: readonly BrokenPromise[] = [
  {
    name: "an acknowledged write is in no log",
    kinds: ["lost write"],
    apply: (history) => {
      const last = history.operations.filter(didWrite).sort(byRevision).at(-1);
      if (last === undefined) return false;
      truncateLogs(history, revisionOf(last) - 1);
      return true;
    },
  },
  {
    name: "a write is lost and its revision used again",
    kinds: ["revision reused", "wrong content"],
    apply: (history, random) => {
      const writer = some(history.operations.filter(didWrite), random);
      if (writer === undefined) return false;
      const gone = revisionOf(writer);
      changeLogs(history, (revisions) =>
        revisions
          .filter(({ revision }) => revision !== gone)
          .map((each) => (each.revision < gone ? each : moved(each, each.revision - 1))),
      );
      for (const log of history.committedLogs) {
        (log as Mutable<typeof log>).toRevision = log.revisions.at(-1)?.revision ?? 1;
      }
      return true;
    },
  },
  {
    name: "a member's log has a gap",
    kinds: ["revision gap"],
    apply: (history, random) => {
      const log = history.committedLogs[0]!;
      const revisions = log.revisions as CommittedRevision[];
      if (revisions.length < 3) return false;
      revisions.splice(1 + random.below(revisions.length - 2), 1);
      return true;
    },
  },
  {
    name: "members hold different events",
    kinds: ["members differ"],
    apply: (history) => {
      const revisions = history.committedLogs[1]!.revisions as CommittedRevision[];
      const at = revisions.findIndex(({ events }) => events[0]?.type === 0);
      if (at < 0) return false;
      revisions[at] = withFirstKv(revisions[at]!, (kv) => ({ ...kv, version: kv.version + 1 }));
      return true;
    },
  },
  {
    name: "two requests return the same revision",
    kinds: ["revision reused"],
    apply: (history, random) => {
      const writers = history.operations.filter(didWrite);
      const a = some(writers, random);
      const b = writers.find((each) => a !== undefined && revisionOf(each) > revisionOf(a));
      if (a === undefined || b === undefined) return false;
      setRevision(a, revisionOf(b));
      return true;
    },
  },
  {
    name: "a later write returns a lower revision",
    kinds: ["order"],
    apply: (history) => {
      const writers = history.operations.filter(didWrite);
      const a = writers[0];
      const b = writers.find((each) => a !== undefined && each.calledAt > a.endedAt!);
      if (a === undefined || b === undefined) return false;
      const revision = revisionOf(a);
      setRevision(a, revisionOf(b));
      setRevision(b, revision);
      return true;
    },
  },
  {
    name: "a linearizable read shows an older state",
    kinds: ["stale read"],
    apply: (history) => {
      const reads = history.operations.filter(isPresentRead);
      for (const read of reads) {
        const older = reads.find(
          (each) =>
            sameRange(each.request, read.request) &&
            history.operations.some(
              (writer) =>
                didWrite(writer) &&
                writer.endedAt! < read.calledAt &&
                revisionOf(writer) > revisionOf(each),
            ),
        );
        if (older === undefined) continue;
        read.response = structuredClone(older.response);
        return true;
      }
      return false;
    },
  },
  {
    name: "a linearizable read mixes a fresh revision with old values",
    kinds: ["wrong answer"],
    apply: (history) => {
      const reads = history.operations.filter(isPresentRead);
      for (const read of reads) {
        const kv = read.response!.kvs[0];
        if (kv === undefined || kv.version < 2) continue;
        const older = { ...kv, version: kv.version - 1, modRevision: kv.modRevision - 1 };
        read.response = { ...read.response!, kvs: [older, ...read.response!.kvs.slice(1)] };
        return true;
      }
      return false;
    },
  },
  {
    name: "a serializable read returns a wrong count",
    kinds: ["wrong answer"],
    apply: (history) =>
      change(
        history.operations,
        (each): each is OperationOf<"Range"> & Operation => {
          return each.method === "Range" && each.response !== null && isLocal(each);
        },
        (each) => {
          each.response = { ...each.response!, count: each.response!.count + 1 };
        },
      ),
  },
  {
    name: "a historical read omits a key",
    kinds: ["wrong answer"],
    apply: (history) =>
      change(
        history.operations,
        (each): each is OperationOf<"Range"> & Operation => {
          return (
            each.method === "Range" && each.request.revision > 0 && !!each.response?.kvs.length
          );
        },
        (each) => {
          each.response = { ...each.response!, kvs: each.response!.kvs.slice(1) };
        },
      ),
  },
  {
    name: "a page wrongly reports that it is the last",
    kinds: ["wrong answer"],
    apply: (history) =>
      change(
        history.operations,
        (each): each is OperationOf<"Range"> & Operation => {
          return each.method === "Range" && each.response?.more === true;
        },
        (each) => {
          each.response = { ...each.response!, more: false };
        },
      ),
  },
  {
    name: "a put returns a wrong previous value",
    kinds: ["wrong answer"],
    apply: (history) =>
      change(
        history.operations,
        (each): each is OperationOf<"Put"> & Operation => {
          return each.method === "Put" && !!each.response?.prevKv;
        },
        (each) => {
          const { prevKv } = each.response!;
          each.response = {
            ...each.response!,
            prevKv: { ...prevKv!, version: prevKv!.version + 1 },
          };
        },
      ),
  },
  {
    name: "a transaction reports the wrong branch",
    kinds: ["wrong answer"],
    apply: (history) =>
      change(
        history.operations,
        (each): each is OperationOf<"Txn"> & Operation => {
          return each.method === "Txn" && each.response !== null;
        },
        (each) => {
          each.response = { ...each.response!, succeeded: !each.response!.succeeded };
        },
      ),
  },
  {
    name: "a delete wrongly reports that no key existed",
    kinds: ["wrong answer", "unexplained effect", "done twice"],
    apply: (history) =>
      // A deletion with an unknown outcome could explain the effect that this edit hides.
      !hasUnknownDeletion(history) &&
      change(
        history.operations,
        (each): each is OperationOf<"DeleteRange"> & Operation => {
          return each.method === "DeleteRange" && (each.response?.deleted ?? 0) > 0;
        },
        (each) => {
          each.response = { ...each.response!, deleted: 0, prevKvs: [] };
        },
      ),
  },
  {
    name: "a rejected put has an effect",
    kinds: ["refused effect"],
    apply: (history) =>
      change(
        history.operations,
        (each): each is OperationOf<"Put"> & Operation => {
          return each.method === "Put" && each.outcome === "done" && !each.request.ignoreValue;
        },
        (each) => {
          each.outcome = "rejected";
          each.response = null;
          each.errorCode = "NoLeader";
        },
      ),
  },
  {
    name: "an acknowledged put happens again",
    kinds: ["done twice"],
    apply: (history) => {
      const last = lastPuts(history);
      const put = history.operations.find(
        (each): each is OperationOf<"Put"> & Operation =>
          each.method === "Put" &&
          each.outcome === "done" &&
          !each.request.ignoreValue &&
          !each.request.ignoreLease &&
          last.get(nameOf(each.request.key))?.modRevision === revisionOf(each),
      );
      if (put === undefined) return false;
      const kv = last.get(nameOf(put.request.key))!;
      appendRevision(history, { ...kv, version: kv.version + 1 });
      return true;
    },
  },
  {
    name: "a put without a response is applied twice",
    kinds: ["done twice"],
    apply: (history) => {
      for (const kv of lastPuts(history).values()) {
        const value = nameOf(kv.value);
        const author = history.operations.find(
          (each) =>
            each.method === "Put" &&
            each.outcome === "unknown" &&
            !each.request.ignoreLease &&
            nameOf(each.request.value) === value,
        );
        if (author === undefined || kv.value.length === 0) continue;
        appendRevision(history, { ...kv, version: kv.version + 1 });
        return true;
      }
      return false;
    },
  },
  {
    name: "an effect is older than its request",
    kinds: ["effect before call"],
    apply: (history) => {
      const values = new Set(logEvents(history).map(({ kv }) => nameOf(kv!.value)));
      const put = history.operations.find(
        (each) =>
          each.method === "Put" &&
          each.outcome === "unknown" &&
          !each.request.ignoreValue &&
          values.has(nameOf(each.request.value)),
      );
      const end = Math.max(...history.operations.map((each) => each.endedAt ?? 0));
      if (put === undefined) return false;
      (put as Mutable<Operation>).calledAt = end;
      return true;
    },
  },
  {
    name: "a key is written without a request",
    kinds: ["unexplained effect"],
    apply: (history) => {
      appendRevision(history, {
        key: new TextEncoder().encode("hot/foreign"),
        createRevision: lastRevision(history) + 1,
        modRevision: 0,
        version: 1,
        value: new TextEncoder().encode("foreign"),
        lease: 0n,
      });
      return true;
    },
  },
  {
    name: "an acknowledged transaction is partially applied",
    kinds: ["wrong content"],
    apply: (history) => halveTxn(history, "done"),
  },
  {
    name: "a transaction without a response is partially applied",
    kinds: ["wrong content", "lease keys"],
    apply: (history) => halveTxn(history, "unknown"),
  },
  {
    name: "a stored version is wrong",
    kinds: ["wrong content"],
    apply: (history) => {
      const at = history.committedLogs[0]!.revisions.findIndex(
        ({ events, revision }) =>
          events[0]?.type === 0 &&
          history.operations.some((each) => didWrite(each) && revisionOf(each) === revision),
      );
      if (at < 0) return false;
      const { revision } = history.committedLogs[0]!.revisions[at]!;
      changeLogs(history, (revisions) =>
        revisions.map((each) =>
          each.revision === revision
            ? withFirstKv(each, (kv) => ({ ...kv, version: kv.version + 1 }))
            : each,
        ),
      );
      return true;
    },
  },
  {
    name: "a read is rejected as compacted without a compaction",
    kinds: ["refusal without reason"],
    apply: (history) =>
      change(
        history.operations,
        (each): each is OperationOf<"Range"> & Operation => {
          return each.method === "Range" && each.request.revision > 0 && each.response !== null;
        },
        (each) => {
          (each as Mutable<typeof each>).request = { ...each.request, revision: 1_000_000 };
          each.outcome = "rejected";
          each.response = null;
          each.errorCode = "Compacted";
        },
      ),
  },
  {
    name: "a read of a known revision is rejected as a future revision",
    kinds: ["stale read"],
    apply: (history) => {
      const first = history.operations.find(didWrite);
      const read = history.operations.find(
        (each): each is OperationOf<"Range"> & Operation =>
          isPresentRead(each) && first !== undefined && each.calledAt > first.endedAt!,
      );
      if (first === undefined || read === undefined) return false;
      const request = { ...read.request, revision: revisionOf(first) };
      (read as Mutable<typeof read>).request = request;
      read.outcome = "rejected";
      read.response = null;
      read.errorCode = "FutureRev";
      return true;
    },
  },
  {
    name: "a compacted revision is read",
    kinds: ["compaction"],
    apply: (history) => {
      const compaction = history.operations.find(
        (each) => each.method === "Compact" && each.outcome === "done" && each.request.revision > 2,
      );
      const read = history.operations.find(
        (each): each is OperationOf<"Range"> & Operation =>
          isPresentRead(each) && compaction !== undefined && each.calledAt > compaction.endedAt!,
      );
      if (compaction?.method !== "Compact" || read === undefined) return false;
      const request = { ...read.request, revision: compaction.request.revision - 1 };
      (read as Mutable<typeof read>).request = request;
      return true;
    },
  },
  // Leases and locks.
  {
    name: "an expired or revoked lease leaves a key behind",
    kinds: ["lease keys"],
    apply: (history) => {
      const made = new Set(history.operations.filter(didWrite).map(revisionOf));
      const revoked = new Set(
        history.operations
          .filter((each) => each.method === "LeaseRevoke" && each.outcome === "done")
          .map(revisionOf),
      );
      const end = history.committedLogs[0]!.revisions.find(
        ({ revision, events }) =>
          events.length > 1 &&
          events.every(({ type }) => type === 1) &&
          !made.has(revision) &&
          !revoked.has(revision),
      );
      if (end === undefined || hasUnknownDeletion(history)) return false;
      dropLastEvent(history, end.revision);
      return true;
    },
  },
  {
    name: "a lease expires early",
    kinds: ["lease early"],
    apply: (history) => {
      const gone = history.operations.find(
        (each): each is OperationOf<"LeaseKeepAlive"> & Operation =>
          each.method === "LeaseKeepAlive" &&
          each.response?.TTL === 0 &&
          !history.operations.some(
            (other) => other.method === "LeaseRevoke" && other.request.ID === each.request.ID,
          ),
      );
      const grant = history.operations.find(
        (each) => each.method === "LeaseGrant" && each.request.ID === gone?.request.ID,
      );
      if (gone === undefined || grant?.outcome !== "done" || grant.endedAt! > gone.calledAt) {
        return false;
      }
      (grant as Mutable<Operation>).calledMs = gone.endedMs! - 100;
      return true;
    },
  },
  {
    name: "a revoked lease is kept alive",
    kinds: ["lease ended"],
    apply: (history) => {
      for (const revoke of history.operations) {
        if (revoke.method !== "LeaseRevoke" || revoke.outcome !== "done") continue;
        const keepAlive = history.operations.find(
          (each): each is OperationOf<"LeaseKeepAlive"> & Operation =>
            each.method === "LeaseKeepAlive" &&
            each.response !== null &&
            each.calledMs > 0 &&
            each.request.ID !== revoke.request.ID &&
            each.calledAt > revoke.endedAt! &&
            each.response.TTL > 0,
        );
        if (keepAlive === undefined) continue;
        (keepAlive as Mutable<typeof keepAlive>).request = { ID: revoke.request.ID };
        return true;
      }
      return false;
    },
  },
  {
    name: "a write under a lost lock commits",
    kinds: ["unfenced"],
    apply: (history) => {
      const guarded = history.operations.find(
        (each): each is OperationOf<"Txn"> & Operation =>
          each.method === "Txn" &&
          didWrite(each) &&
          each.response!.succeeded &&
          each.request.compare[0]?.target === 1 &&
          each.request.compare[0].result === 0 &&
          (each.request.compare[0].createRevision ?? 0n) > 1n,
      );
      if (guarded === undefined) return false;
      const [guard] = guarded.request.compare;
      const compare = { ...guard!, createRevision: guard!.createRevision! - 1n };
      (guarded as Mutable<typeof guarded>).request = { ...guarded.request, compare: [compare] };
      return true;
    },
  },
  {
    name: "members have different hashes",
    kinds: ["members differ"],
    apply: (history) => {
      const [hash] = history.hashes;
      history.hashes.push({ ...hash!, member: "m9", hash: hash!.hash + 1 });
      return true;
    },
  },
  // Watches.
  {
    name: "a watch loses a response",
    kinds: ["watch lost", "watch progress"],
    apply: (history, random) => {
      const place = some(
        places(history, (p) => hasEvents(p) && hasLater(p)),
        random,
      );
      if (place === undefined) return false;
      place.segment.receipts.splice(place.i, 1);
      return true;
    },
  },
  {
    name: "a watch loses an event after it was resumed",
    kinds: ["watch lost", "watch progress"],
    apply: (history) => {
      for (const { segments } of history.watches) {
        for (const segment of segments.slice(1)) {
          const place = placesOf(segment).find((p) => hasEvents(p) && hasLater(p));
          if (place === undefined) continue;
          segment.receipts.splice(place.i, 1);
          return true;
        }
      }
      return false;
    },
  },
  {
    name: "a watch gets a response twice",
    kinds: ["watch duplicate", "watch atomic"],
    apply: (history, random) => {
      const place = some(places(history, hasEvents), random);
      if (place === undefined) return false;
      place.segment.receipts.splice(place.i, 0, place.receipt);
      return true;
    },
  },
  {
    name: "a watch gets an event twice in one response",
    kinds: ["watch duplicate"],
    apply: (history) => {
      const place = places(history, hasEvents)[0];
      if (place === undefined) return false;
      const [first, ...rest] = place.receipt.response.events;
      replaceEvents(place, [first!, first!, ...rest]);
      return true;
    },
  },
  {
    name: "two responses of a watch are swapped",
    kinds: ["watch order"],
    apply: (history) => {
      for (const { segment, i } of places(history, hasEvents)) {
        const { receipts } = segment;
        const next = receipts[i + 1];
        if (!next?.response.events.length || next.response.fragment) continue;
        [receipts[i], receipts[i + 1]] = [next, receipts[i]!];
        return true;
      }
      return false;
    },
  },
  {
    name: "a revision comes in two responses",
    kinds: ["watch atomic"],
    apply: (history) => {
      const place = places(history, (p) => {
        const [a, b] = p.receipt.response.events;
        return hasEvents(p) && b !== undefined && a!.kv!.modRevision === b.kv!.modRevision;
      })[0];
      if (place === undefined) return false;
      const { segment, i, receipt } = place;
      const { response } = receipt;
      const [a, ...rest] = response.events;
      segment.receipts.splice(
        i,
        1,
        { ...receipt, response: { ...response, events: [a!] } },
        { ...receipt, response: { ...response, events: rest } },
      );
      return true;
    },
  },
  {
    name: "a progress mark is ahead of events",
    kinds: ["watch progress"],
    apply: (history) => {
      for (const { segment, i, receipt } of places(history, isProgress)) {
        const before = segment.receipts[i - 1];
        if (!before?.response.events.length || before.response.fragment) continue;
        segment.receipts[i - 1] = receipt;
        segment.receipts[i] = before;
        return true;
      }
      return false;
    },
  },
  {
    name: "a progress mark goes back",
    kinds: ["watch progress"],
    apply: (history) => {
      const place = places(history, (p) => isProgress(p) && p.segment.request.startRevision < 3)[0];
      if (place === undefined) return false;
      const before = place.segment.receipts.slice(0, place.i).find((r) => r.response.events.length);
      if (before === undefined) return false;
      setHeader(place, 3);
      return before.response.events[0]!.kv!.modRevision > 3;
    },
  },
  {
    name: "a progress mark is older than the start",
    kinds: ["watch start"],
    apply: (history) => {
      const place = places(history, (p) => isProgress(p) && p.segment.request.startRevision > 2)[0];
      if (place === undefined) return false;
      setHeader(place, place.segment.request.startRevision - 1);
      return true;
    },
  },
  {
    name: "an event is older than the start",
    kinds: ["watch start"],
    apply: (history) => {
      const place = places(history, (p) => hasEvents(p) && p.segment.request.startRevision > 0)[0];
      if (place === undefined) return false;
      const { segment, receipt } = place;
      const startRevision = receipt.response.events[0]!.kv!.modRevision + 1;
      (segment as Mutable<WatchSegment>).request = { ...segment.request, startRevision };
      return true;
    },
  },
  {
    name: "a filtered event is delivered",
    kinds: ["watch filter"],
    apply: (history) => {
      const place = places(history, hasEvents)[0];
      if (place === undefined) return false;
      const { segment, receipt } = place;
      const filters = [receipt.response.events[0]!.type];
      (segment as Mutable<WatchSegment>).request = { ...segment.request, filters };
      return true;
    },
  },
  {
    name: "an event outside the range is delivered",
    kinds: ["watch filter"],
    apply: (history) => {
      const place = places(history, hasEvents)[0];
      if (place === undefined) return false;
      const key = new TextEncoder().encode("other");
      const { segment } = place;
      const request = { ...segment.request, key, rangeEnd: new Uint8Array(0) };
      (segment as Mutable<WatchSegment>).request = request;
      return true;
    },
  },
  {
    name: "an event has a wrong create flag",
    kinds: ["watch content"],
    apply: (history) => {
      const place = places(
        history,
        (p) => hasEvents(p) && p.receipt.response.events[0]!.type === 0,
      )[0];
      if (place === undefined) return false;
      const [first, ...rest] = place.receipt.response.events;
      const kv = first!.kv!;
      const isCreate = kv.createRevision === kv.modRevision;
      const createRevision = isCreate ? kv.modRevision - 1 : kv.modRevision;
      replaceEvents(place, [{ ...first!, kv: { ...kv, createRevision } }, ...rest]);
      return true;
    },
  },
  {
    name: "an event has a wrong previous value",
    kinds: ["watch previous"],
    apply: (history) => {
      const place = places(
        history,
        (p) => hasEvents(p) && !!p.receipt.response.events[0]!.prevKv,
      )[0];
      if (place === undefined) return false;
      const [first, ...rest] = place.receipt.response.events;
      const prevKv = { ...first!.prevKv!, version: first!.prevKv!.version + 1 };
      replaceEvents(place, [{ ...first!, prevKv }, ...rest]);
      return true;
    },
  },
  {
    name: "an event has a previous value that was not requested",
    kinds: ["watch previous"],
    apply: (history) => {
      const place = places(history, (p) => hasEvents(p) && !p.segment.request.prevKv)[0];
      if (place === undefined) return false;
      const [first, ...rest] = place.receipt.response.events;
      replaceEvents(place, [{ ...first!, prevKv: first!.kv }, ...rest]);
      return true;
    },
  },
  {
    name: "a watch is canceled as compacted without reason",
    kinds: ["watch cancel"],
    apply: (history) => {
      const place = places(history, (p) => p.receipt.response.compactRevision > 0)[0];
      if (place === undefined) return false;
      const { response } = place.receipt;
      place.segment.receipts[place.i] = {
        ...place.receipt,
        response: { ...response, compactRevision: 1_000_000 },
      };
      return true;
    },
  },
  {
    name: "an event comes before the created response",
    kinds: ["watch protocol"],
    apply: (history) => {
      const place = places(history, (p) => p.i === 1 && hasEvents(p))[0];
      if (place === undefined) return false;
      place.segment.receipts.reverse();
      return true;
    },
  },
  {
    name: "an open watch never gets the last events",
    kinds: ["watch lost"],
    apply: (history) => {
      const place = places(
        history,
        (p) =>
          hasEvents(p) && p.segment.endReason === null && p.i === p.segment.receipts.length - 1,
      )[0];
      if (place === undefined) return false;
      place.segment.receipts.pop();
      return true;
    },
  },
];
