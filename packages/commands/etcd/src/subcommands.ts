/**
 * The subcommands of `etcd`, by name. They cannot clash with flags, because a subcommand is the
 * first argument and flags start with a dash.
 */

import { endianness } from "node:os";
import { goArchitecture, versionText } from "@kvorum/server";
import type { Subcommand, SubcommandStreams } from "./subcommand.ts";

const subcommands: { readonly [name: string]: Subcommand } = {
  version: { run: printVersion },
  // Loaded lazily, because a server does not need the proxy code.
  gateway: { run: (args, streams) => proxy("gateway", args, streams) },
  "grpc-proxy": { run: (args, streams) => proxy("grpc-proxy", args, streams) },
};

/**
 * Returns the subcommand named by the first argument, or null if the arguments are server flags.
 */
export function subcommandOf(args: readonly string[]): Subcommand | null {
  const name = args[0];
  return name !== undefined && Object.hasOwn(subcommands, name) ? subcommands[name]! : null;
}

async function proxy(
  name: string,
  args: readonly string[],
  streams: SubcommandStreams,
): Promise<number> {
  const { runProxy } = await import("./proxy/run-proxy.ts");
  return await runProxy([name, ...args], streams);
}

async function printVersion(args: readonly string[], streams: SubcommandStreams): Promise<number> {
  if (args.length > 0) {
    streams.stderr.write(`Error: "etcd version" takes no arguments, got "${args.join(" ")}"\n`);
    return 1;
  }
  const text = versionText({
    operatingSystem: process.platform,
    goArchitecture: goArchitecture(process.arch, endianness()),
    nodeVersion: process.version,
  });
  streams.stdout.write(text);
  return 0;
}
