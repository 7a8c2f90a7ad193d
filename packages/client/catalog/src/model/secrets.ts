/**
 * The headers, body and query of an HTTP check may contain credentials, and any client that looks
 * up a service can read its definitions. Such a check is therefore stored twice: redacted in the
 * definition, and in full in the secrets key. A probe uses only the full copy, so that editing the
 * definition cannot send the credentials to another target.
 */

import { type Check, type HttpCheck, parseCheck } from "./check.ts";
import { Fields } from "./fields.ts";
import { MAX_CHECKS } from "./limits.ts";

export function withoutQuery(url: string): string {
  return url.replace(/[?#].*/s, "");
}

export function containsSecrets(check: Check): check is HttpCheck {
  if (check.type !== "http") return false;
  const hasHeaders = Object.keys(check.headers).some((name) => name.toLowerCase() !== "host");
  return hasHeaders || check.body !== undefined || withoutQuery(check.url) !== check.url;
}

export function refersToSecrets(check: Check): boolean {
  return check.type === "http" && check.hasSecrets === true;
}

/** Removes everything from a check that may be a credential. */
export function redact(check: Check): Check {
  if (!containsSecrets(check)) return check;
  const { body: _body, ...rest } = check;
  return { ...rest, url: withoutQuery(check.url), headers: {} };
}

/**
 * Returns the checks for the definition, and the value of the secrets key, which is null if no
 * check needs it.
 *
 * @param stored - the full checks in the secrets key. Checks that are already redacted keep theirs.
 */
export function splitSecrets(checks: readonly Check[], stored: readonly Check[]) {
  const secret = checks.flatMap((check) => {
    if (refersToSecrets(check)) return stored.filter(({ id }) => id === check.id);
    return containsSecrets(check) ? [check] : [];
  });
  return {
    checks: checks.map((check) =>
      containsSecrets(check) ? ({ ...redact(check), hasSecrets: true } as Check) : check,
    ),
    secrets: secret.length === 0 ? null : JSON.stringify({ checks: secret }),
  };
}

export function decodeSecrets(text: string): Check[] {
  const context = { address: "", ids: new Set<string>(), isStrict: false };
  return new Fields(JSON.parse(text), "").list("checks", MAX_CHECKS, (one, path) =>
    parseCheck(one, path, context),
  );
}
