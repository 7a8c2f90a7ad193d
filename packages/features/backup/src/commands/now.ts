import { describePoint } from "@kvorum/archive";
import { formatSize } from "@kvorum/base";
import { count } from "@kvorum/command-kit";
import { adminMethod, defineRun } from "@kvorum/feature-kit/command";
import { ADMIN_CALLS, type NewFull } from "../writer/status.ts";
import { callMember, withoutDefaultTimeout } from "./member-call.ts";

export const run = defineRun(async (session) => {
  let seconds = 0;
  const ticker = setInterval(
    () => session.progress.show(`archiving a full snapshot: ${++seconds}s`),
    1000,
  );
  try {
    const method = adminMethod<NewFull>(ADMIN_CALLS.now, "write");
    const full = await callMember(session, method, withoutDefaultTimeout(session));
    session.print(full, [
      `Archived a full snapshot of ${describePoint(full)} in chain ${full.chain}: ${count(full.keys, "key")}, ${formatSize(full.sizeBytes)}`,
    ]);
  } finally {
    clearInterval(ticker);
  }
});
