/** `kvorum service register`. */

import { constants } from "node:os";
import { checkAddress, type InstanceName, parseDefinition } from "@kvorum/catalog";
import { badArguments, CommandError, ExitCode, type FlagSet } from "@kvorum/command-kit";
import { startCommand } from "@kvorum/command-kit/child";
import type { Session } from "@kvorum/feature-kit/command";
import { type Registration, type ServiceCheck, ServiceRegistry } from "@kvorum/library";
import { defineCatalogRun, openCatalog } from "../catalog-session.ts";

/**
 * If a signal terminates a process, shells report this value plus the signal number as the exit
 * code.
 */
const SIGNAL_EXIT_BASE = 128;

export const register = defineCatalogRun(
  async (session) => {
    const { flags } = session;
    const [service = "", address = "", ...command] = session.args;
    if (command.length > 0 && flags.dashAt !== 2)
      throw badArguments(`unexpected argument "${command[0]}"; put -- before a command`);
    if (command.length > 0 && flags.isChanged("deregister-after"))
      throw badArguments(
        "--deregister-after does not apply: the instance lasts as long as the command",
      );
    if (checkAddress("the address", address).port === 0)
      throw badArguments(`the address "${address}" needs a port, as in 10.0.0.7:80`);
    const name = { service, id: flags.string("id") || address };
    const instance = {
      address,
      tags: flags.list("tag"),
      weight: Number(flags.int("weight")),
      metadata: metadataOf(flags),
    };
    const options = { checks: checksOf(flags), node: flags.string("node") };
    const deregisterAfterMs = Math.ceil(flags.durationMs("deregister-after"));
    const definition = parseDefinition({ ...instance, ...options, deregisterAfterMs });
    const { etcd, layout, writer } = await openCatalog(session, options.checks.length > 0);
    if (command.length === 0) {
      await writer.register(name, definition);
      session.print({ ...name, result: "registered" }, [`${service}/${name.id}: registered`]);
      return ExitCode.Success;
    }
    const registry = new ServiceRegistry(etcd, layout.prefix);
    const registration = await registry.register(service, instance, { ...options, id: name.id });
    return await runRegistered(session, registration, name, command);
  },
  { handlesInterrupt: true },
);

function metadataOf(flags: FlagSet): Record<string, string> {
  return Object.fromEntries(
    flags.list("meta").map((pair) => {
      const equals = pair.indexOf("=");
      if (equals <= 0) throw badArguments(`--meta must be key=value, not "${pair}"`);
      return [pair.slice(0, equals), pair.slice(equals + 1)];
    }),
  );
}

function checksOf(flags: FlagSet): ServiceCheck[] {
  const schedule = {
    intervalMs: Math.ceil(flags.durationMs("check-interval")),
    timeoutMs: Math.ceil(flags.durationMs("check-timeout")),
  };
  const checks: ServiceCheck[] = [];
  if (flags.isChanged("check-http"))
    checks.push({ type: "http", url: flags.string("check-http"), ...schedule });
  if (flags.bool("check-tcp")) checks.push({ type: "tcp", ...schedule });
  if (flags.bool("check-grpc")) checks.push({ type: "grpc", ...schedule });
  if (
    checks.length === 0 &&
    (flags.isChanged("check-interval") || flags.isChanged("check-timeout"))
  )
    throw badArguments(
      "--check-interval and --check-timeout need --check-http, --check-tcp or --check-grpc",
    );
  if (flags.isChanged("check-ttl"))
    checks.push({ type: "ttl", ttlSeconds: Math.ceil(flags.durationMs("check-ttl") / 1000) });
  return checks;
}

/**
 * Returns the command's exit code. On an interrupt, deregisters the instance and then forwards the
 * signal to the command.
 */
async function runRegistered(
  session: Session,
  registration: Registration,
  { service, id }: InstanceName,
  [file = "", ...args]: readonly string[],
): Promise<number> {
  const deregister = (): Promise<void> =>
    registration.close().catch((error: Error) => {
      session.note(`Warning: ${service}/${id} stays until its lease expires: ${error.message}`);
    });
  if (session.signal.aborted) {
    await deregister();
    return ExitCode.Interrupted;
  }
  session.note(`${service}/${id}: registered`);
  const child = startCommand([file, ...args], { env: process.env, stdin: "inherit" });
  const release = session.terminal.onInterrupt(
    (signal) => void deregister().then(() => child.forward(signal)),
  );
  // Many servers reload on SIGHUP, so the instance stays registered unless the command exits.
  const releaseHangup = session.terminal.onHangup(() => child.forward("SIGHUP"));
  try {
    const { code, signal, startError, isMissing } = await child.exited;
    if (startError !== null) {
      const cause = isMissing === true ? "command not found" : startError;
      throw new CommandError(ExitCode.Error, `cannot run ${file}: ${cause}`);
    }
    return code ?? SIGNAL_EXIT_BASE + constants.signals[signal as NodeJS.Signals];
  } finally {
    release();
    releaseHangup();
    await deregister();
  }
}
