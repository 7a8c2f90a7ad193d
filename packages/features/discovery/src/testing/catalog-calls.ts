/** Uses the catalog of a member process through the plain API. */

import assert from "node:assert/strict";
import { HANG_LIMIT_MS, until } from "@kvorum/testkit";

export function eventually(
  what: string,
  condition: () => Promise<boolean> | boolean,
): Promise<void> {
  return until(async () => await condition(), { limitMs: HANG_LIMIT_MS, what });
}

/** @param line - a method and a path below /api/v1, such as `GET /services`. */
export async function callApi(url: string, line: string, body?: object) {
  const [method = "", path] = line.split(" ");
  const response = await fetch(`${url}/api/v1${path}`, {
    method,
    body: body ? JSON.stringify(body) : null,
  });
  const text = await response.text();
  assert.equal(response.status, 200, text);
  return JSON.parse(text);
}

export function untilCheckers(url: string, count: number): Promise<void> {
  return eventually(`${count} checkers`, async () =>
    (await (await fetch(`${url}/metrics`)).text()).includes(`\nkvorum_catalog_checkers ${count}\n`),
  );
}
