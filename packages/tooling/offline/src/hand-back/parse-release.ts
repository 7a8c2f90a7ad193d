import { badArguments } from "@kvorum/command-kit";
import { Release } from "./release.ts";

/** Parses --target-version, which names a Go etcd release. */
export function parseRelease(text: string): Release {
  if (!/^\d+\.\d+$/.test(text)) {
    throw badArguments(`wrong target version format, expected "X.Y", got ${JSON.stringify(text)}`);
  }
  const release = Release.parse(text);
  if (release === null) {
    throw badArguments(`target version "${text}" not supported: it must be 3.4 to 3.7`);
  }
  return release;
}
