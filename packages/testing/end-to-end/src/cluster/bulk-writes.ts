/**
 * Sends many concurrent puts and records them in the history. This makes a stopped member fall so
 * far behind that its peers no longer have the log entries it needs and must send it a snapshot.
 */

import { latin1ToBytes } from "@kvorum/base";
import { etcdserverpb } from "@kvorum/proto";
import { type ClusterMember, HANG_LIMIT_MS } from "@kvorum/testkit";
import type { ClusterLoad } from "./cluster-load.ts";
import { performCall } from "./recorded-call.ts";

const IN_FLIGHT = 64;
const KEYS = 500;
/**
 * Maximum number of attempts per requested put. The limit allows for some rejections and lost
 * responses, but is exceeded if the cluster accepts no writes.
 */
const ATTEMPTS_LIMIT = 2;

/**
 * Resolves when `count` puts have been acknowledged.
 * @throws Error if too many puts fail.
 */
export async function writeBulk(
  load: ClusterLoad,
  options: { readonly via: ClusterMember; readonly count: number },
): Promise<void> {
  const { via, count } = options;
  const client = await via.connect();
  const clientNumber = load.takeClientNumber();
  let sent = 0;
  let done = 0;
  const worker = async (): Promise<void> => {
    while (done < count && sent < ATTEMPTS_LIMIT * count) {
      const number = sent++;
      const request = {
        ...etcdserverpb.createPutRequest(),
        key: latin1ToBytes(`bulk/${number % KEYS}`),
        value: latin1ToBytes(`${clientNumber}.${number} `),
      };
      const operation = await performCall(
        { method: "Put", request },
        {
          recorder: load.recorder,
          client,
          clientNumber,
          member: via,
          timeoutMs: HANG_LIMIT_MS,
        },
      );
      if (operation.outcome === "done") done++;
    }
  };
  try {
    await Promise.all(Array.from({ length: IN_FLIGHT }, worker));
  } finally {
    client.close();
  }
  if (done < count)
    throw new Error(`only ${done} of ${sent} bulk puts acknowledged by ${via.label}`);
}
