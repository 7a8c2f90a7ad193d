import { badArguments } from "@kvorum/command-kit";
import type { Session } from "@kvorum/feature-kit/command";
import { Queue } from "@kvorum/library";

/** Opens the queue that the command's first argument names. */
export async function openQueue(session: Session): Promise<Queue<Uint8Array>> {
  const name = session.args[0]!;
  if (name === "") throw badArguments("the queue's name is empty");
  return new Queue((await session.etcd()).bytes(), name);
}
