import { randomInt } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:net";

/** Below the ephemeral ports of every system, so that no outgoing connection takes a chosen port. */
const [FIRST_PORT, LAST_PORT] = [10_000, 20_000];
const chosen = new Set();

async function isFree(port) {
  const server = createServer().listen(port, "127.0.0.1");
  try {
    await once(server, "listening");
  } catch (error) {
    // Windows reports EACCES for a reserved port.
    if (error.code === "EADDRINUSE" || error.code === "EACCES") return false;
    throw error;
  }
  await once(server.close(), "close");
  return true;
}

/** Returns the first of `count` consecutive free ports. */
export async function freePortRange(count) {
  for (;;) {
    const first = randomInt(FIRST_PORT, LAST_PORT - count);
    const ports = Array.from({ length: count }, (_, i) => first + i);
    if (ports.some((port) => chosen.has(port))) continue;
    if ((await Promise.all(ports.map(isFree))).includes(false)) continue;
    for (const port of ports) chosen.add(port);
    return first;
  }
}

export async function freeUrls(count) {
  const first = await freePortRange(count);
  return Array.from({ length: count }, (_, i) => `http://127.0.0.1:${first + i}`);
}
