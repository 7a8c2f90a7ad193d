/** Optional queries about the host. A sandbox may deny any of them, so each has a fallback. */

import { readFileSync } from "node:fs";
import { getPriority, networkInterfaces } from "node:os";

/** Returns no interfaces if the process may not open netlink sockets. */
export function hostInterfaces(): ReturnType<typeof networkInterfaces> {
  return orElse(networkInterfaces, {});
}

export function currentNiceness(): number {
  return orElse(() => getPriority(), 0);
}

/**
 * Whether a system call filter may kill the process for `setpriority`, as systemd's
 * `SystemCallFilter=~@resources` does. Container runtimes allow the call, so PID 1 is exempt.
 */
export function isSetPriorityUnsafe(): boolean {
  const status = orElse(() => readFileSync("/proc/self/status", "latin1"), "");
  return process.pid !== 1 && mayFilterKill(status);
}

/**
 * Whether /proc/self/status shows a system call filter that may be fatal. A process cannot inspect
 * its filter, so a unit whose filter only returns errors declares that in the environment.
 */
export function mayFilterKill(status: string, environment = process.env): boolean {
  return /^Seccomp:\s+[12]$/m.test(status) && environment["KVORUM_SECCOMP_NONFATAL"] !== "1";
}

function orElse<Value>(query: () => Value, fallback: Value): Value {
  try {
    return query();
  } catch {
    return fallback;
  }
}

/** Returns the IPv4 address of the interface with the default route, or null if it is unknown. */
export function defaultRouteAddress(): string | null {
  // On Windows, any user can create \proc.
  if (process.platform === "win32") return null;
  let table: string;
  try {
    table = readFileSync("/proc/net/route", "utf8");
  } catch {
    return null;
  }
  const name = defaultInterface(table);
  if (name === null) return null;
  const addresses = hostInterfaces()[name] ?? [];
  return addresses.find(({ family }) => family === "IPv4")?.address ?? null;
}

/** Returns the interface of the first route to 0.0.0.0/0 in Linux's routing table. */
export function defaultInterface(table: string): string | null {
  for (const line of table.split("\n").slice(1)) {
    const [name, destination, , flags, , , , mask] = line.split("\t");
    const isUp = (Number.parseInt(flags ?? "0", 16) & 1) !== 0;
    if (destination === "00000000" && mask === "00000000" && isUp && name) return name;
  }
  return null;
}
