import { call } from "../api/client.ts";
import { useResource } from "../api/hooks.ts";
import { isProblem, Problem } from "../api/problem.ts";
import { refreshSession } from "../api/session.ts";

export type Connection = "connected" | "no leader" | "unreachable";

const CHECK_INTERVAL_MS = 5000;

/**
 * Polls the member with a local read that requires no permissions. Also keeps the user's
 * permissions up to date.
 */
export function useConnection(): Connection {
  const check = async (signal: AbortSignal) => {
    const query = { to: "\0\0", permitted: true, values: false, maxStale: "3s" };
    await call("GET", "range", { query, signal, retries: false });
    await refreshSession();
  };
  const { error } = useResource(check, [], { refreshMs: CHECK_INTERVAL_MS });
  if (isProblem(error, "TooStale", "NoLeader")) return "no leader";
  return error instanceof Problem && error.isTransient ? "unreachable" : "connected";
}
