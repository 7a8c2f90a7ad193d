import type { Client } from "@kvorum/transport";
import type { Session } from "./session.ts";

/** For a call that only some members serve. The clients connect on first use. */
export async function clientPerEndpoint(session: Session): Promise<Client[]> {
  const { endpoints } = await session.connection();
  const all = await Promise.all(endpoints.map((one) => session.lazyEtcd({ endpoints: [one] })));
  return all.map(({ client }) => client);
}
