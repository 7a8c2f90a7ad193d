import { call } from "../api/client.ts";
import { useResource } from "../api/hooks.ts";
import { isProblem } from "../api/problem.ts";
import { refreshSession } from "../api/session.ts";
import { setStale } from "../api/staleness.ts";

export type Connection = "connected" | "no leader" | "unreachable";

const isLeaderMissing = (error: unknown): boolean => isProblem(error, "TooStale", "NoLeader");

/** A reverse proxy that responds in place of the member has the code `Http`. */
const isUnreachable = (error: unknown): boolean =>
  isProblem(error, "Unreachable", "NoResponse", "Http");

/**
 * Polls the member with a local read that requires no permissions. Also keeps the user's
 * permissions up to date.
 */
export function useConnection(): Connection {
  const check = async (signal: AbortSignal): Promise<Connection> => {
    const query = { to: "\0\0", permitted: true, values: false, maxStale: "3s" };
    try {
      await call("GET", "range", { query, signal, retries: false });
    } catch (error) {
      if (isUnreachable(error)) throw error;
      // The pages report any other rejection of their own requests.
      if (!isLeaderMissing(error)) return "connected";
      setStale(true);
      return "no leader";
    }
    setStale(false);
    await refreshSession();
    return "connected";
  };
  const { data = "connected", refreshError, error = refreshError } = useResource(check, []);
  return isUnreachable(error) ? "unreachable" : data;
}
