/** `kvorum usage` */

import { isUtf8 } from "node:buffer";
import { formatSize, GrpcStatus, latin1ToBytes } from "@kvorum/base";
import { badArguments } from "@kvorum/command-kit";
import { type KeyUsage, USAGE_CALL, USAGE_LIMITS, type Usage } from "@kvorum/feature-kit";
import { adminMethod, type Block, defineRun, type Session } from "@kvorum/feature-kit/command";
import { ClientError } from "@kvorum/transport";
import { scanInPages } from "./paged-scan.ts";

export const run = defineRun(async (session) => {
  const [depth, top] = (["depth", "top"] as const).map((name) => {
    const value = session.flags.counter(name);
    if (value >= 1 && value <= USAGE_LIMITS[name]) return value;
    throw badArguments(`--${name} must be from 1 to ${USAGE_LIMITS[name]}`);
  }) as [number, number];
  const { usage, hasHistory } = await scan(session, { depth, top });
  session.print(usageJson(usage, hasHistory), usageBlocks(usage, hasHistory));
});

async function scan(session: Session, options: { depth: number; top: number }) {
  const etcd = await session.etcd();
  let seconds = 0;
  const ticker = setInterval(
    () => session.progress.show(`Scanning on the member: ${++seconds} s`),
    1000,
  );
  try {
    const method = adminMethod<Usage>(USAGE_CALL, "read");
    return {
      usage: await etcd.client.unary(method, options, { timeoutMs: null }),
      hasHistory: true,
    };
  } catch (error) {
    // A user without the root role may still be allowed to read all keys.
    const fallbacks: number[] = [GrpcStatus.Unimplemented, GrpcStatus.PermissionDenied];
    if (!(error instanceof ClientError) || !fallbacks.includes(error.status)) throw error;
  } finally {
    clearInterval(ticker);
  }
  return { usage: await scanInPages(etcd, options, session.progress), hasHistory: false };
}

function usageBlocks(usage: Usage, hasHistory: boolean): Block[] {
  const { total, prefixes, prefixCount } = usage;
  const sizeHeader = hasHistory ? ["live", "history"] : ["live"];
  const sizes = ({ liveBytes, historyBytes }: { liveBytes: number; historyBytes: number }) =>
    [liveBytes, historyBytes].slice(0, sizeHeader.length).map(formatSize);
  const keyTable = (title: string, keys: readonly KeyUsage[]): Block[] => {
    const rows = keys.map((key) => [latin1ToBytes(key.key), ...sizes(key), key.writes]);
    return rows.length === 0 ? [] : ["", { header: [title, ...sizeHeader, "writes"], rows }];
  };
  const history = hasHistory
    ? `and their history uses ${formatSize(total.historyBytes)}.`
    : "without their history, which only a Kvorum member with --enable-diagnosis reports to root.";
  const rows = prefixes.map((group) => [
    group.prefix === "" ? "(no prefix)" : latin1ToBytes(group.prefix),
    group.keys,
    ...sizes(group),
  ]);
  return [
    `${total.keys} ${total.keys === 1 ? "key uses" : "keys use"} ${formatSize(total.liveBytes)}, ${history}`,
    ...(rows.length === 0 ? [] : ["", { header: ["prefix", "keys", ...sizeHeader], rows }]),
    ...(prefixCount > rows.length ? [`... and ${prefixCount - rows.length} smaller prefixes`] : []),
    ...keyTable("largest keys", usage.largestKeys),
    ...keyTable("most rewritten keys", usage.mostWrittenKeys),
  ];
}

function usageJson(usage: Usage, hasHistory: boolean): object {
  const known = <Sizes extends { historyBytes: number }>(sizes: Sizes) => ({
    ...sizes,
    historyBytes: hasHistory ? sizes.historyBytes : null,
  });
  const keyJson = ({ key, ...sizes }: KeyUsage) => ({ ...bytesJson("key", key), ...known(sizes) });
  return {
    total: known(usage.total),
    prefixCount: usage.prefixCount,
    prefixes: usage.prefixes.map(({ prefix, ...sizes }) => ({
      ...bytesJson("prefix", prefix),
      ...known(sizes),
    })),
    largestKeys: usage.largestKeys.map(keyJson),
    mostWrittenKeys: usage.mostWrittenKeys.map(keyJson),
  };
}

function bytesJson(name: string, text: string): object {
  const bytes = Buffer.from(text, "latin1");
  return isUtf8(bytes)
    ? { [name]: bytes.toString() }
    : { [`${name}Base64`]: bytes.toString("base64") };
}
