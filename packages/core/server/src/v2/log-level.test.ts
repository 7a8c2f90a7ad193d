import assert from "node:assert/strict";
import { test } from "node:test";
import type { LogLevel } from "@kvorum/telemetry";
import type { HttpExchange } from "../http/exchange.ts";
import { type LogLevelOptions, respondLogLevel } from "./log-level.ts";

test("/config/local/log sets the level and returns etcd's error messages", () => {
  const logger: { level: LogLevel } = { level: "info" };
  const put = (body: string): string => {
    let response = "";
    const exchange = {
      setHeader: () => {},
      respond: (status: number, text: string | Uint8Array) => {
        response = `${status} ${Buffer.from(text as string).toString()}`;
      },
    } as unknown as HttpExchange;
    respondLogLevel(exchange, {
      logger,
      access: { checkRoot: (_: HttpExchange, decided: (is: boolean) => void) => decided(true) },
      bodies: { read: (_: HttpExchange, done: (body: Buffer) => void) => done(Buffer.from(body)) },
    } as unknown as LogLevelOptions);
    return response;
  };
  assert.equal(put('{"Level":"debug","more":1}'), "204 ");
  assert.equal(logger.level, "debug");
  for (const name of ["loud", "", "constructor"]) {
    assert.equal(put(`{"Level":"${name}"}`), `400 {"message":"Invalid log level ${name}"}`);
  }
  for (const body of ["", "x", "[]", '{"Level":5}']) {
    assert.equal(put(body), '400 {"message":"Invalid json body"}', body);
  }
  assert.equal(logger.level, "debug");
});
