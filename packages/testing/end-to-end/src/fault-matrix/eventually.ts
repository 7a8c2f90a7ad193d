import { messageOf, until } from "@kvorum/testkit";

/** Retries `attempt` until it succeeds. Rejects with its last error after the hang limit. */
export async function eventually(what: string, attempt: () => unknown): Promise<void> {
  let cause: unknown = "no attempt has finished";
  const succeeds = async () => {
    try {
      await attempt();
      return true;
    } catch (error) {
      cause = error;
      return false;
    }
  };
  await until(succeeds, { what, intervalMs: 250 }).catch((error) => {
    throw new Error(`${messageOf(error)}: ${messageOf(cause)}`);
  });
}
