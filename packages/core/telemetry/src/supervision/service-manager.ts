/**
 * Notifies a service manager such as systemd of a slow startup, readiness and shutdown, and sends
 * watchdog pings if the manager requested them. See sd_notify(3) and sd_watchdog_enabled(3).
 *
 * The main process sends the messages itself, so `NotifyAccess=main` and an unprivileged user suffice.
 */

import type { TimerHandle, Timers } from "@kvorum/base";
import type { Logger } from "../logging/logger.ts";
import { sendDatagram } from "../unix-datagrams.ts";

type Environment = { readonly [name: string]: string | undefined };

const EXTENSION_INTERVAL_MS = 3000;
/**
 * Each extension message sets the start timeout to this many microseconds from the time of the
 * message. This is much longer than the interval between messages, because startup can block the
 * event loop.
 */
const EXTENSION_US = 60_000_000;

export interface ServiceManagerPorts {
  readonly environment: Environment;
  readonly pid: number;
  readonly timers: Timers;
  readonly log: Logger;
  readonly send?: typeof sendDatagram;
}

export class ServiceManager {
  readonly #ports: ServiceManagerPorts;
  #isAwaitingQuorum = false;
  #hasSentStatus = false;

  constructor(ports: ServiceManagerPorts) {
    this.#ports = ports;
  }

  /**
   * Extends the start timeout periodically until the returned function is called. Otherwise the manager
   * would keep restarting a member that loads a large store or waits for its peers.
   */
  extendStart(): () => void {
    const { log, timers } = this.#ports;
    let timer: TimerHandle;
    const wait = (): void => {
      timer = timers.after(EXTENSION_INTERVAL_MS, () => {
        const status = this.#isAwaitingQuorum ? "\nSTATUS=Waiting for a quorum" : "";
        this.#hasSentStatus = this.#isAwaitingQuorum;
        const error = this.#notify(`EXTEND_TIMEOUT_USEC=${EXTENSION_US}${status}`);
        if (error !== null) log.warn("failed to extend the systemd timeout", { error });
        wait();
      });
    };
    wait();
    return () => timer.cancel();
  }

  /**
   * Records that startup is waiting for a quorum. Later timeout extension messages include this
   * reason, and `systemctl status` displays it.
   */
  awaitingQuorum(): void {
    this.#isAwaitingQuorum = true;
  }

  /** Reports that the member serves clients, and starts the watchdog pings. */
  ready(): void {
    const { log } = this.#ports;
    log.info("notifying init daemon");
    const error = this.#notify(this.#hasSentStatus ? "READY=1\nSTATUS=" : "READY=1");
    if (error === null) log.info("successfully notified init daemon");
    else log.error("failed to notify systemd for readiness", { error });
    const intervalMs = watchdogIntervalMs(this.#ports.environment, this.#ports.pid);
    if (intervalMs !== null) this.#pingWatchdog(intervalMs);
  }

  /** Reports that a graceful shutdown has started. */
  stopping(): void {
    const error = this.#notify("STOPPING=1");
    if (error !== null) this.#ports.log.warn("failed to notify systemd of shutdown", { error });
  }

  #pingWatchdog(intervalMs: number): void {
    const { log, timers } = this.#ports;
    const error = this.#notify("WATCHDOG=1");
    if (error !== null) log.warn("failed to notify systemd's watchdog", { error });
    timers.after(intervalMs, () => this.#pingWatchdog(intervalMs));
  }

  /**
   * Sends a message to the service manager. Returns an error message on failure. Returns null on
   * success or if there is no service manager.
   */
  #notify(message: string): string | null {
    const socket = this.#ports.environment["NOTIFY_SOCKET"] ?? "";
    return socket === "" ? null : (this.#ports.send ?? sendDatagram)(socket, message);
  }
}

/**
 * Returns the interval between watchdog pings, which is half of the watchdog timeout, as systemd
 * recommends. Returns null if this process has no watchdog.
 */
export function watchdogIntervalMs(environment: Environment, pid: number): number | null {
  const limitUs = Number(environment["WATCHDOG_USEC"] ?? "0");
  const watched = environment["WATCHDOG_PID"] ?? "";
  if (!(limitUs > 0) || (watched !== "" && watched !== String(pid))) return null;
  return limitUs / 2000;
}
