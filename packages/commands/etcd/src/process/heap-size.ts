/**
 * Sizes the V8 heap for the container's memory limit. By default V8 uses half of the limit, up to 4
 * GiB. In addition, the young generation that bin/etcd requests is too large for a small container.
 *
 * V8 cannot change these sizes after startup, so the process re-executes itself with the right
 * flags and keeps its process ID. It does so only if there is a memory limit or a small, explicitly
 * configured heap.
 */

import { totalmem } from "node:os";
import { isAbsolute } from "node:path";
import { cgroupMemoryLimit, nodeOptions, v8FlagValue } from "@kvorum/server";

const MIB = 2 ** 20;
/**
 * The old generation's share of the memory limit. The rest is for the runtime, the young
 * generation, the key index, buffers and the page cache.
 */
const OLD_GENERATION_SHARE = 5 / 8;
const MIN_OLD_MIB = 48;
/**
 * The ratio of old generation size to semi-space size. It keeps the garbage in the young generation
 * small compared with the thresholds of the server's HeapBudget.
 */
const OLD_PER_SEMI_SPACE = 16;
/** The semi-space limit that bin/etcd requests. */
const MAX_SEMI_MIB = 64;

export interface HeapFlags {
  /** Empty if the operator has sized the heap or there is no memory limit. */
  readonly old: readonly string[];
  /** Empty if the young generation is small enough already. */
  readonly young: readonly string[];
}

/**
 * Returns the heap flags that are needed for the memory limit but are missing from `options`.
 * `limitBytes` may be Infinity.
 */
export function missingHeapFlags(limitBytes: number, options: readonly string[]): HeapFlags {
  const isSized = options.some((text) => /^"?--max[-_](old[-_]space|heap)[-_]size/.test(text));
  const fittingMib =
    isSized || !Number.isFinite(limitBytes)
      ? null
      : Math.max(MIN_OLD_MIB, Math.floor((limitBytes * OLD_GENERATION_SHARE) / MIB));
  const oldMib = fittingMib ?? v8FlagValue(options, "max-old-space-size");
  if (oldMib === null) return { old: [], young: [] };
  // V8 rounds the size of a semi-space up to a power of two.
  const semiMib = 2 ** Math.max(0, Math.floor(Math.log2(oldMib / OLD_PER_SEMI_SPACE)));
  const isTooLarge = (v8FlagValue(options, "max-semi-space-size") ?? MAX_SEMI_MIB) > semiMib;
  return {
    old: fittingMib === null ? [] : [`--max-old-space-size=${fittingMib}`],
    young: isTooLarge ? [`--max-semi-space-size=${semiMib}`] : [],
  };
}

/**
 * Re-executes the process if the heap needs different sizes, in which case this function does not
 * return. If the process cannot be replaced, it continues with V8's defaults, and admission control
 * still protects the heap. Call this before any other work.
 */
export function sizeHeap(): void {
  // Without /proc, `execPath` is only the name under which Node.js was started.
  if (process.platform !== "linux" || !isAbsolute(process.execPath)) return;
  const limitBytes = cgroupMemoryLimit();
  const { old, young } = missingHeapFlags(
    limitBytes < totalmem() ? limitBytes : Number.POSITIVE_INFINITY,
    nodeOptions(),
  );
  if (old.length + young.length === 0 || usesInheritedDescriptors()) return;
  // A single executable takes no Node.js flags on its command line.
  const isSea = process.getBuiltinModule("node:sea").isSea();
  const [flags, inherited] = isSea ? [[], [...old, ...young]] : [young, old];
  const options = [process.env["NODE_OPTIONS"] ?? "", ...inherited].join(" ").trim();
  const argv = [process.execPath, ...process.execArgv, ...flags, ...process.argv.slice(1)];
  process.execve?.(process.execPath, argv, { ...process.env, NODE_OPTIONS: options });
}

/**
 * Whether the process uses inherited file descriptors. Node.js marks them close-on-exec, so only
 * the standard streams would survive a re-execution.
 */
function usesInheritedDescriptors(): boolean {
  const settings = Object.entries(process.env).filter(([name]) => name.startsWith("ETCD_"));
  const values = [...process.argv, ...settings.map(([, value]) => value ?? "")];
  return process.send !== undefined || values.some((text) => /\/(dev|self)\/fd\//.test(text));
}
