/** Converts a V8 CPU profile to the pprof format (profile.proto), which `go tool pprof` reads. */

import type { Profiler } from "node:inspector";
import { Profile, type SampleInput, StringTable } from "pprof-format";

/** Returns the profile in protobuf encoding, not yet compressed. */
export function encodePprof(profile: Profiler.Profile): Uint8Array {
  const stringTable = new StringTable();
  const valueType = (type: string, unit: string) => ({
    type: stringTable.dedup(type),
    unit: stringTable.dedup(unit),
  });
  return new Profile({
    sampleType: [valueType("samples", "count"), valueType("cpu", "nanoseconds")],
    periodType: valueType("cpu", "nanoseconds"),
    durationNanos: (profile.endTime - profile.startTime) * 1000,
    sample: samplesOf(profile),
    location: profile.nodes.map(({ id, callFrame }) => ({
      id,
      line: [{ functionId: id, line: callFrame.lineNumber + 1 }],
    })),
    function: profile.nodes.map(({ id, callFrame }) => {
      const name = stringTable.dedup(callFrame.functionName || "(anonymous)");
      const filename = stringTable.dedup(callFrame.url);
      return { id, name, systemName: name, filename, startLine: callFrame.lineNumber + 1 };
    }),
    stringTable,
  }).encode();
}

/** Sums the samples per node. Stacks start at the leaf and omit the root, as in Go's profiles. */
function samplesOf({ nodes, samples = [], timeDeltas = [] }: Profiler.Profile): SampleInput[] {
  const parents = new Map(nodes.flatMap(({ id, children = [] }) => children.map((c) => [c, id])));
  const idle = nodes.find(({ callFrame }) => callFrame.functionName === "(idle)")?.id;
  const totals = new Map<number, { count: number; micros: number }>();
  samples.forEach((id, i) => {
    if (id === idle || !parents.has(id)) return;
    const { count, micros } = totals.get(id) ?? { count: 0, micros: 0 };
    totals.set(id, { count: count + 1, micros: micros + Math.max(0, timeDeltas[i] ?? 0) });
  });
  return [...totals].map(([id, { count, micros }]) => {
    const locationId: number[] = [];
    for (let at = id; parents.has(at); at = parents.get(at)!) locationId.push(at);
    return { locationId, value: [count, Math.round(micros * 1000)] };
  });
}
