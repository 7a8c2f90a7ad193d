/** The names of the objects in an archive. See docs/spec/backup-format.md. */

export type ParsedName = { readonly chain: string; readonly index: number } & (
  | { readonly kind: "manifest" | "full-data" | "heartbeat" | "partial" }
  /** `object` is the name of the damaged object. */
  | { readonly kind: "damage-mark"; readonly object: string }
  /** `index` is the segment's last index. */
  | { readonly kind: "segment"; readonly first: number }
);

const NAME =
  /^(\d{8}T\d{6}Z-[0-9a-f]{8})\/(?:full\/([0-9a-f]{16})\.(json|(?:db|v2)\.gz(?:\.age)?)|log\/([0-9a-f]{16})-([0-9a-f]{16})\.(seg|idle))(\.damaged)?(\.[0-9a-f]{8}\.tmp)?$/;

/** Formats an index as it appears in names, which therefore sort by it. */
export const hex = (index: number): string => index.toString(16).padStart(16, "0");

/** @param suffix - eight random hexadecimal digits. */
export function chainName(startMs: number, suffix: string): string {
  return `${new Date(startMs).toISOString().replace(/[-:]|\.\d+/g, "")}-${suffix}`;
}

export const isChainName = (name: string): boolean => parseName(manifestName(name, 0)) !== null;

export function chainStartMs(chain: string): number {
  return Date.parse(chain.replace(/^(.{4})(..)(..)T(..)(..)(..)Z.*/, "$1-$2-$3T$4:$5:$6Z"));
}

export function manifestName(chain: string, index: number): string {
  return `${chain}/full/${hex(index)}.json`;
}

export function fullDataName(
  full: { readonly chain: string; readonly index: number; readonly recipients: readonly string[] },
  part: "db" | "v2",
): string {
  const suffix = full.recipients.length > 0 ? ".age" : "";
  return `${full.chain}/full/${hex(full.index)}.${part}.gz${suffix}`;
}

export function segmentName(chain: string, first: number, last: number): string {
  return `${chain}/log/${hex(first)}-${hex(last)}.seg`;
}

export function heartbeatName(heartbeat: {
  readonly chain: string;
  readonly index: number;
  readonly archiveClockMs?: number | undefined;
}): string {
  return `${heartbeat.chain}/log/${hex(heartbeat.archiveClockMs ?? 0)}-${hex(heartbeat.index)}.idle`;
}

export const damageMarkName = (object: string): string => `${object}.damaged`;

/** Returns null if the file is not part of an archive. */
export function parseName(name: string): ParsedName | null {
  const match = NAME.exec(name);
  if (match === null) return null;
  const [, chain = "", fullIndex, extension, first, last = "", logType, mark, temporary] = match;
  const index = Number.parseInt(fullIndex ?? last, 16);
  if (!Number.isSafeInteger(index)) return null;
  if (temporary !== undefined) return { chain, index, kind: "partial" };
  if (mark !== undefined) {
    return { chain, index, kind: "damage-mark", object: name.slice(0, -mark.length) };
  }
  if (logType === "idle") return { chain, index, kind: "heartbeat" };
  if (first === undefined) {
    return { chain, index, kind: extension === "json" ? "manifest" : "full-data" };
  }
  return { chain, index, kind: "segment", first: Number.parseInt(first, 16) };
}
