import { call } from "../api/client.ts";
import { useResource } from "../api/hooks.ts";
import { isProblem, Problem } from "../api/problem.ts";
import { refreshSession } from "../api/session.ts";
import { setStale } from "../api/staleness.ts";

export type Connection = "connected" | "no leader" | "unreachable";

const CHECK_INTERVAL_MS = 5000;

const isLeaderMissing = (error: unknown): boolean => isProblem(error, "TooStale", "NoLeader");

/**
 * Polls the member with a local read that requires no permissions. Also keeps the user's
 * permissions up to date.
 */
export function useConnection(): Connection {
  const check = async (signal: AbortSignal) => {
    const query = { to: "\0\0", permitted: true, values: false, maxStale: "3s" };
    try {
      await call("GET", "range", { query, signal, retries: false });
    } catch (error) {
      if (isLeaderMissing(error)) setStale(true);
      throw error;
    }
    setStale(false);
    await refreshSession();
  };
  const { error } = useResource(check, [], { refreshMs: CHECK_INTERVAL_MS });
  if (isLeaderMissing(error)) return "no leader";
  return error instanceof Problem && error.isTransient ? "unreachable" : "connected";
}
