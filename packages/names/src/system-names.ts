/**
 * The addresses of a host name as this machine knows them, without its blocking resolver where that
 * can be avoided: a call of that holds one of the few threads on which files are written too, for
 * as long as no name server answers.
 *
 * So the hosts file and the name servers are asked from here. What they do not know may still come
 * from elsewhere (mDNS, a directory service): the machine's resolver is asked then, one name at a
 * time, so that it never holds more than one thread.
 */

import { lookup, Resolver } from "node:dns/promises";
import { readFileSync } from "node:fs";
import { isIP } from "node:net";
import type { TimerHandle, Timers } from "@kvorum/base";
import { OTHER_FAMILY_MS, QUERY_TIMEOUT_MS, QUERY_TRIES } from "./limits.ts";
import { candidateNames, hostsAddresses, parseResolverConfig } from "./resolver-files.ts";

/**
 * Gives at least one address, the best first; rejects where there is none. May take as long as the
 * name servers do, but settles once the signal is aborted.
 */
export type ResolveName = (name: string, signal: AbortSignal) => Promise<readonly string[]>;

export const HOSTS_FILE = "/etc/hosts";
export const RESOLV_CONF = "/etc/resolv.conf";

/** What is asked, in this order. Each may reject; an empty list is "not known". */
export interface NameSources {
  /** Null for a file that is not there. */
  readonly readFile: (path: string) => string | null;
  readonly query: (fullName: string, signal: AbortSignal) => Promise<readonly string[]>;
  /** May never settle. */
  readonly askMachine: (name: string) => Promise<readonly string[]>;
}

export function nameResolver(sources: NameSources): ResolveName {
  let isMachineBusy = false;
  const askMachine = async (name: string): Promise<readonly string[]> => {
    isMachineBusy = true;
    try {
      return await sources.askMachine(name);
    } finally {
      isMachineBusy = false;
    }
  };
  return async (name, signal) => {
    if (isIP(name) !== 0) return [name];
    const inFile = hostsAddresses(sources.readFile(HOSTS_FILE) ?? "", name);
    if (inFile.length > 0) return inFile;
    const rules = parseResolverConfig(sources.readFile(RESOLV_CONF) ?? "");
    let trouble: unknown = null;
    for (const fullName of candidateNames(name, rules)) {
      try {
        const found = await sources.query(fullName, signal);
        if (found.length > 0) return found;
      } catch (error) {
        trouble ??= error;
      }
      signal.throwIfAborted();
    }
    if (!isMachineBusy) {
      const found = await abortable(askMachine(name), signal);
      if (found.length > 0) return found;
    }
    throw trouble ?? new Error("no such host");
  };
}

/** Null for a file that is not there. */
export function readNamesFile(path: string): string | null {
  try {
    return readFileSync(path, "utf8");
  } catch {
    // Not on this system, or not readable: others know.
    return null;
  }
}

/** The same sources without the hosts file, which would hide what name servers say of its names. */
export function beyondHostsFile(sources: NameSources): NameSources {
  return {
    ...sources,
    readFile: (path) => (path === HOSTS_FILE ? null : sources.readFile(path)),
  };
}

/** Names as the machine has them. */
export function systemNames(timers: Timers): ResolveName {
  return nameResolver(systemSources(timers));
}

/** Names as the machine has them from elsewhere than its hosts file. */
export function namesBeyondHostsFile(timers: Timers): ResolveName {
  return nameResolver(beyondHostsFile(systemSources(timers)));
}

function systemSources(timers: Timers): NameSources {
  return {
    readFile: readNamesFile,
    query: (fullName, signal) => queryNameServers(fullName, { timers, signal }),
    async askMachine(name) {
      try {
        return (await lookup(name, { all: true })).map(({ address }) => address);
      } catch {
        // What the name servers said is the better reason.
        return [];
      }
    },
  };
}

/**
 * Asks for both families at once. An empty list: there is no such name.
 * @param options - servers: those of the machine unless given
 */
export async function queryNameServers(
  fullName: string,
  options: {
    readonly timers: Timers;
    readonly signal: AbortSignal;
    readonly servers?: readonly string[];
  },
): Promise<readonly string[]> {
  const { timers, signal, servers } = options;
  // One for each question: it reads the machine's settings anew, and can be cancelled alone.
  const resolver = new Resolver({ timeout: QUERY_TIMEOUT_MS, tries: QUERY_TRIES });
  if (servers !== undefined) resolver.setServers(servers);
  const cancel = (): void => resolver.cancel();
  signal.addEventListener("abort", cancel);
  const waits: TimerHandle[] = [];
  const answered = (addresses: string[]): string[] => {
    waits.push(timers.after(OTHER_FAMILY_MS, cancel));
    return addresses;
  };
  try {
    const answers = await Promise.allSettled([
      resolver.resolve4(fullName).then(answered),
      resolver.resolve6(fullName).then(answered),
    ]);
    const found = answers.flatMap((one) => (one.status === "fulfilled" ? one.value : []));
    if (found.length > 0) return found;
    for (const one of answers) {
      if (one.status === "rejected" && !isUnknownName(one.reason)) throw queryFailure(one.reason);
    }
    return [];
  } finally {
    for (const wait of waits) wait.cancel();
    signal.removeEventListener("abort", cancel);
  }
}

/** Why a name server gave no answer, in Go's words. */
const troubles: { readonly [code: string]: string } = {
  ECONNREFUSED: "connection refused",
  ETIMEOUT: "i/o timeout",
  ESERVFAIL: "server misbehaving",
  EREFUSED: "server misbehaving",
};

export function queryFailure(error: unknown): Error {
  const { code = "", message } = error as NodeJS.ErrnoException;
  return new Error(troubles[code] ?? message, { cause: error });
}

export function isUnknownName(error: unknown): boolean {
  const { code } = error as NodeJS.ErrnoException;
  return code === "ENOTFOUND" || code === "ENODATA";
}

function abortable<T>(promise: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(signal.reason);
    if (signal.aborted) abort();
    signal.addEventListener("abort", abort, { once: true });
    promise.then(resolve, reject).finally(() => signal.removeEventListener("abort", abort));
  });
}
