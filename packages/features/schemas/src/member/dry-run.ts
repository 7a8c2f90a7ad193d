/** Validates values without writing them, for the plans of imports. */

import {
  accessOf,
  addApiFeature,
  JsonFields,
  jsonReply,
  jsonResponse,
  Problem,
  parseJsonBody,
  route,
  SCHEMA_CHECK_CALL,
  type SchemaCheckResult,
  schema,
} from "@kvorum/feature-kit";
import { MAX_WAITING_BYTES } from "../limits.ts";
import type { Write } from "../rule.ts";
import type { Enforcer } from "./enforcer.ts";

const { array, boolean, object, string } = schema;

export function serveDryRun(enforcer: Enforcer): void {
  const { host } = enforcer;
  host.serveAdminCall(SCHEMA_CHECK_CALL, (body, user) => dryRun(enforcer, body, user), {
    access: "user",
  });
  const entry = { key: string, keyBase64: string, value: string, valueBase64: string };
  const checkValues = route({
    id: "checkValues",
    method: "POST",
    path: "/schemas/check",
    summary: "Validate values against the schemas of their keys, without writing them",
    isAllowedReadOnly: true,
    query: {},
    body: object({ entries: array({ type: "object", properties: entry }) }),
    responses: {
      200: jsonResponse(
        "One message for each violation",
        object({ hasSchemas: boolean, violations: array(string) }),
      ),
    },
    audit: () => ({ verb: "read" }),
    async handle({ body, calls }) {
      const user = (await accessOf(calls))?.user ?? null;
      return jsonReply(200, await dryRun(enforcer, parseJsonBody(body), user));
    },
  });
  addApiFeature(host, { name: "schemas", routes: [checkValues] });
}

async function dryRun(
  enforcer: Enforcer,
  body: unknown,
  user: string | null,
): Promise<SchemaCheckResult> {
  const ruleSet = enforcer.current();
  const checks = ruleSet
    .checksOf(parseWrites(body))
    // As for a key without a schema, a caller without any permission gets no violation.
    .filter(
      ({ write: { key } }) =>
        user === null ||
        enforcer.permits(user, "write", key) ||
        enforcer.permits(user, "read", key),
    );
  if (enforcer.waitingBytes > MAX_WAITING_BYTES)
    throw new Problem("TooManyRequests", "too many values are waiting for validation");
  const sizeBytes = checks.reduce((sum, { document }) => sum + document.length, 0);
  const requester = { name: user ?? "", isOpen: () => true };
  const violations: string[] = [];
  enforcer.waitingBytes += sizeBytes;
  try {
    for (const check of checks) {
      const violation = await enforcer.pool.validate(check, requester);
      if (violation !== null) violations.push(violation);
    }
  } finally {
    enforcer.waitingBytes -= sizeBytes;
  }
  return { hasSchemas: !ruleSet.isEmpty, violations };
}

function parseWrites(body: unknown): Write[] {
  const fields = new JsonFields(body, "").allow(["entries"]);
  if (!fields.has("entries")) throw fields.error("needs entries");
  return fields.objects("entries")!.map((entry) => {
    entry.allow([], ["key", "value"]);
    const [key, value] = [entry.bytes("key"), entry.bytes("value")];
    if (key === undefined || value === undefined) throw entry.error("needs a key and a value");
    return { key, value, hasLease: false };
  });
}
