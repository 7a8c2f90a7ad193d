/**
 * Validates peer URLs before they are sent, because a membership change with an invalid URL would
 * have to be undone.
 */

import { quoteText } from "@kvorum/base";
import { CommandError, ExitCode } from "@kvorum/command-kit";

/** @throws CommandError */
export function checkMemberUrls(urls: readonly string[]): void {
  for (const url of urls) {
    const match = /^([A-Za-z][A-Za-z0-9+.-]*):\/\/([^/?#]*)([^?#]*)/.exec(url.trim());
    const scheme = match?.[1]?.toLowerCase() ?? "";
    if (scheme === "unix" || scheme === "unixs") continue;
    if (match === null || (scheme !== "http" && scheme !== "https")) {
      throw rejection(`URL scheme must be http, https, unix, or unixs: ${url}`);
    }
    const port = /:[^:\]]*$/.exec(match[2]!)?.[0] ?? "";
    if (!/^(?::[0-9]*)?$/.test(port)) {
      throw rejection(`parse ${quoteText(url)}: invalid port ${quoteText(port)} after host`);
    }
    if (!/^(?:\[[^\]]*\]|[^:]*):[0-9]*$/.test(match[2]!)) {
      throw rejection(`URL address does not have the form "host:port": ${url}`);
    }
    if (match[3] !== "") throw rejection(`URL must not contain a path: ${url}`);
  }
}

function rejection(message: string): CommandError {
  return new CommandError(ExitCode.Error, message);
}
