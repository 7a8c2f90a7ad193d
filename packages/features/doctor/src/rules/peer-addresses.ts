/** Reports members that are reachable only through `--peer-dial-urls`. */

import type { Evidence, ListedMember } from "../evidence/evidence.ts";
import { type Report, reached } from "./rule.ts";
import { clusterCommand, shellWord } from "./text.ts";

export function checkDialUrls(
  evidence: Evidence,
  report: Report,
  list: readonly ListedMember[],
): void {
  const dialed = reached(evidence).flatMap(({ dialUrls = [] }) => dialUrls);
  const moved = list.flatMap(({ id, name, peerUrls }) => {
    const urls = dialed
      .filter(({ member }) => member === id || member === name)
      .map(({ url }) => url);
    const isMoved = urls.length > 0 && !urls.some((url) => peerUrls.includes(url));
    return isMoved ? { id, name: name || id, stored: peerUrls, urls: [...new Set(urls)] } : [];
  });
  if (moved.length === 0) return;
  // The cluster rejects a URL that another member has, so that member must release it first.
  const blocking = moved.filter(({ stored }) =>
    moved.some(({ urls }) => urls.some((url) => stored.includes(url))),
  );
  const update = (id: string, urls: readonly string[]) =>
    clusterCommand(evidence, `member update ${id} --peer-urls=${shellWord(urls.join())}`);
  report.find({
    severity: "warning",
    summary: "Stored peer URLs differ from --peer-dial-urls",
    evidence: `${moved.map(({ name, stored, urls }) => `${name} is stored as ${stored.join()}, but dialed at ${urls.join()}`).join("; ")}.`,
    cause:
      "The members have moved. Without the flag, they would dial the stored URLs and could lose their quorum.",
    advice: `Update the stored URLs, and then remove the flag.${blocking.length === 0 ? "" : " A member whose old URL another one needs first gets a temporary URL, which the flag overrides."}`,
    commands: [
      ...blocking.map(({ id }, i) => update(id, [`http://127.0.0.1:${i + 1}`])),
      ...moved.map(({ id, urls }) => update(id, urls)),
    ],
  });
}
