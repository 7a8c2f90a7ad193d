/** `/config/local/log`: changes the log level of this member until it restarts. */

import type { LogLevel } from "@kvorum/telemetry";
import type { BodyReading } from "../http/buffers/body-reading.ts";
import type { HttpExchange } from "../http/exchange.ts";
import type { Access } from "./access.ts";
import { recordOf, textField } from "./json-fields.ts";
import { responseMessage } from "./plain.ts";

/** The log level names of etcd 2. */
const levels: ReadonlyMap<string, LogLevel> = new Map([
  ["CRITICAL", "fatal"],
  ["ERROR", "error"],
  ["WARNING", "warn"],
  ["WARN", "warn"],
  ["NOTICE", "info"],
  ["INFO", "info"],
  ["DEBUG", "debug"],
  ["TRACE", "debug"],
]);

export interface LogLevelOptions {
  readonly access: Access;
  readonly bodies: BodyReading;
  readonly logger: { level: LogLevel };
}

/** Handles a PUT request. */
export function respondLogLevel(exchange: HttpExchange, options: LogLevelOptions): void {
  const { access, bodies, logger } = options;
  access.checkRoot(exchange, (isRoot) =>
    bodies.read(exchange, (body) => {
      if (!isRoot) {
        responseMessage(exchange, 401, "Insufficient credentials");
        return;
      }
      let name: string;
      try {
        const settings: unknown = JSON.parse(body?.toString("utf8") ?? "");
        name = textField(recordOf(settings, "the body"), "level");
      } catch {
        responseMessage(exchange, 400, "Invalid json body");
        return;
      }
      const level = levels.get(name.toUpperCase());
      if (level === undefined) {
        responseMessage(exchange, 400, `Invalid log level ${name}`);
        return;
      }
      logger.level = level;
      exchange.respond(204, "");
    }),
  );
}
