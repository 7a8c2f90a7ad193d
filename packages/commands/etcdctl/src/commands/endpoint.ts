import { formatDuration, utf8ToBytes } from "@kvorum/base";
import { type CommandCall, CommandError, callFailed, ExitCode } from "@kvorum/command-kit";
import { kv, maintenance } from "@kvorum/transport";
import { queryEach, withEndpoints } from "../each-endpoint.ts";
import { alarmName } from "../render/alarm.ts";
import {
  type EndpointHash,
  type EndpointHealth,
  type EndpointStatus,
  hashRendering,
  healthRendering,
  statusRendering,
} from "../render/endpoint.ts";
import type { Session } from "../session.ts";

/**
 * `endpoint health`: checks all endpoints concurrently and lists the results in completion order.
 */
export async function health(call: CommandCall): Promise<number> {
  return await withEndpoints(call, async (session, endpoints) => {
    const results: EndpointHealth[] = [];
    await Promise.all(
      endpoints.map(async (endpoint) => {
        results.push(await checkHealth(session, endpoint));
      }),
    );
    session.display(healthRendering(results, (text) => session.terminal.writeError(text)));
    if (results.some((result) => !result.isHealthy)) {
      throw new CommandError(ExitCode.Error, "unhealthy cluster");
    }
    return 0;
  });
}

async function checkHealth(session: Session, endpoint: string): Promise<EndpointHealth> {
  const startNs = session.terminal.monotonicNs();
  const options = { timeoutMs: session.commandTimeoutMs };
  let took = "";
  let error = "";
  try {
    const client = await session.client({ endpoints: [endpoint], logger: "client" });
    try {
      await client.unary(kv.range, { key: utf8ToBytes("health") }, options);
    } catch (failure) {
      // A permission error counts as healthy, because it shows that the request reached a leader.
      const { cause, message } = callFailed(failure);
      if (!isPermissionDenied(cause)) error = message;
    }
    took = formatDuration(session.terminal.monotonicNs() - startNs);
    if (error === "") {
      try {
        const { alarms } = await client.unary(maintenance.alarm, {}, options);
        if (alarms.length > 0) {
          error = `Active Alarm(s): ${alarms.map(({ alarm }) => `${alarmName(alarm)} `).join("")}`;
        }
      } catch (failure) {
        callFailed(failure);
        error = "Unable to fetch the alarm list";
      }
    }
  } catch (failure) {
    error = callFailed(failure).message;
    took = formatDuration(session.terminal.monotonicNs() - startNs);
  }
  return { endpoint, isHealthy: error === "", took, error };
}

function isPermissionDenied(cause: unknown): boolean {
  return (cause as { readonly code?: unknown } | undefined)?.code === "PermissionDenied";
}

/** `endpoint status` */
export async function status(call: CommandCall): Promise<number> {
  return await withEndpoints(call, async (session, endpoints) => {
    const results: EndpointStatus[] = [];
    await queryEach(session, endpoints, {
      query: async (client, endpoint) => {
        const options = { timeoutMs: session.commandTimeoutMs };
        results.push({ endpoint, status: await client.unary(maintenance.status, {}, options) });
      },
      failed: (endpoint, message) => {
        session.terminal.writeError(
          `Failed to get the status of endpoint ${endpoint} (${message})\n`,
        );
      },
    });
    session.display(statusRendering(results, session));
    return results.length === endpoints.length ? ExitCode.Success : ExitCode.Error;
  });
}

/** `endpoint hashkv` */
export async function hashKv(call: CommandCall): Promise<number> {
  const revision = call.flags.counter("rev");
  return await withEndpoints(call, async (session, endpoints) => {
    const results: EndpointHash[] = [];
    let lastFailure = "";
    await queryEach(session, endpoints, {
      query: async (client, endpoint) => {
        const options = { timeoutMs: session.commandTimeoutMs };
        const hash = await client.unary(maintenance.hashKv, { revision }, options);
        results.push({ endpoint, hash });
      },
      failed: (endpoint, message) => {
        lastFailure = message;
        session.terminal.writeError(
          `Failed to get the hash of endpoint ${endpoint} (${message})\n`,
        );
      },
    });
    session.display(hashRendering(results, session));
    if (lastFailure !== "") throw new CommandError(ExitCode.Error, lastFailure);
    return 0;
  });
}
