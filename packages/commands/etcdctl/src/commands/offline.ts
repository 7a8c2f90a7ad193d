/**
 * Offline commands that were part of etcdctl before etcd 3.6, kept for existing scripts. They
 * delegate to etcdutl.
 */

import type { CommandCall } from "@kvorum/command-kit";
import { run } from "@kvorum/etcdutl";
import { restoreFlags } from "@kvorum/offline/restore-flags";

export async function runOffline(call: CommandCall): Promise<number> {
  const { path, args, flags, terminal } = call;
  const name = path[path.length - 1]!.name;
  const words = ["snapshot", name, `--write-out=${flags.string("write-out")}`];
  if (name === "restore") {
    for (const flag of restoreFlags) {
      if (flags.isChanged(flag.name)) words.push(`--${flag.name}=${valueText(call, flag.name)}`);
    }
  }
  return await run([...words, "--", ...args], terminal);
}

function valueText({ flags }: CommandCall, name: string): string {
  const type = flags.specs.find((spec) => spec.name === name)!.type;
  if (type === "list") return flags.list(name).join(",");
  if (type === "bool") return String(flags.bool(name));
  return type === "uint" ? String(flags.int(name)) : flags.string(name);
}

/** `defrag --data-dir <dir>` */
export async function defragOffline({ flags, terminal }: CommandCall): Promise<number> {
  return await run(["defrag", `--data-dir=${flags.string("data-dir")}`], terminal);
}
