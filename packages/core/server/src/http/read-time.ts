/** Reports the time that HTTP/1.1 requests take to the scheduler, as HTTP/2 connections do. */

import { type EventLoop, Scheduler } from "@kvorum/base";
import { queueMicrotask } from "@kvorum/base/microtask";
import type { HttpHandler } from "./frontends.ts";

export function chargingReadTime(handler: HttpHandler, loop: EventLoop): HttpHandler {
  const scheduler = Scheduler.of(loop);
  const { clock } = loop;
  let startMs: number | null = null;
  const charge = (): void => {
    scheduler.chargeRead(clock.monotonicMs() - startMs!);
    startMs = null;
  };
  return (exchange) => {
    // Node.js delivers a buffered body in later ticks, which run before the microtask.
    if (startMs === null) queueMicrotask(charge);
    startMs ??= clock.monotonicMs();
    handler(exchange);
  };
}
