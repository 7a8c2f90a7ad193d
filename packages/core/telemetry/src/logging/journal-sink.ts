/**
 * Sends log lines to the systemd journal using its native protocol, one datagram per line. Each
 * datagram contains the line as MESSAGE, its level as PRIORITY, and the name of the package that
 * logged it. Lines that cannot be sent go to stderr.
 */

import { statSync } from "node:fs";
import { dirname } from "node:path";
import { sendDatagram } from "../unix-datagrams.ts";
import type { LogSink } from "./sinks.ts";

export const JOURNAL_SOCKET = "/run/systemd/journal/socket";

/** syslog priority for each log level. */
const priorities: { readonly [level: string]: number } = {
  debug: 7,
  info: 6,
  warn: 4,
  error: 3,
  panic: 2,
  fatal: 2,
};
const INFO = 6;
/** Maximum message length in characters. A datagram holds about 200 kB. */
const MAX_MESSAGE_CHARS = 48 * 1024;

export class JournalSink implements LogSink {
  readonly #socket: string;
  readonly #otherwise: LogSink;

  /** @throws the system error if the journal socket does not exist */
  constructor(options: { readonly otherwise: LogSink; readonly socket?: string }) {
    this.#socket = options.socket ?? JOURNAL_SOCKET;
    this.#otherwise = options.otherwise;
    statSync(this.#socket);
  }

  write(lines: string): void {
    for (const line of lines.split("\n")) {
      if (line === "") continue;
      const error = sendDatagram(this.#socket, journalEntry(line));
      if (error !== null) this.#otherwise.write(`${line}\n`);
    }
  }

  flush(): void {
    this.#otherwise.flush();
  }

  close(): void {
    this.#otherwise.close();
  }
}

/** Formats a log line as journal fields. No field value contains a newline. */
export function journalEntry(line: string): string {
  const json = /^\{"level":"(\w+)"/.exec(line);
  const level = json?.[1] ?? line.split("\t")[1] ?? "";
  const caller = /"caller":"([^"]+)"/.exec(line)?.[1];
  const fields = [
    `PRIORITY=${priorities[level] ?? INFO}`,
    "SYSLOG_IDENTIFIER=etcd",
    ...(caller === undefined ? [] : [`PACKAGE=${dirname(caller)}`]),
    `MESSAGE=${line.slice(0, MAX_MESSAGE_CHARS)}`,
  ];
  return `${fields.join("\n")}\n`;
}
