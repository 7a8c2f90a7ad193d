/** Asks a member which values would violate a schema. The `schemas` feature serves the call. */

import { GrpcStatus } from "@kvorum/base";
import { type Client, ClientError } from "@kvorum/transport";
import { adminMethod } from "../calls/admin-call.ts";

export const SCHEMA_CHECK_CALL = "/kvorum.Schemas/Check";

export interface SchemaCheckResult {
  readonly hasSchemas: boolean;
  readonly violations: readonly string[];
}

type Entry = { readonly key: Uint8Array; readonly value: Uint8Array };

const method = adminMethod<SchemaCheckResult>(SCHEMA_CHECK_CALL, "read");

/**
 * @param batches - each must fit into one request.
 * @param alternatives - returns the clients to try if the member behind `client` has no such call.
 */
export async function schemaViolations(
  client: Client,
  batches: readonly (readonly Entry[])[],
  alternatives: () => Promise<readonly Client[]>,
): Promise<string[]> {
  const violations = await checkOn(client, batches);
  if (violations !== null) return violations;
  const others = await alternatives();
  for (const other of others.length > 1 ? others : []) {
    try {
      const found = await checkOn(other, batches);
      if (found !== null) return found;
    } catch (error) {
      // A member that is down must not fail an import into a cluster that has no schemas.
      if (!(error instanceof ClientError)) throw error;
    }
  }
  return [];
}

/** Returns null if the server has no such call. */
async function checkOn(
  client: Client,
  batches: readonly (readonly Entry[])[],
): Promise<string[] | null> {
  const check = (batch: readonly Entry[]) =>
    client.unary(method, {
      entries: batch.map(({ key, value }) => ({
        keyBase64: key.toBase64(),
        valueBase64: value.toBase64(),
      })),
    });
  const violations: string[] = [];
  try {
    if (batches.length === 0 || !(await check([])).hasSchemas) return [];
    for (const batch of batches) violations.push(...(await check(batch)).violations);
  } catch (error) {
    // Go etcd and 0.13.0 lack the method.
    if (!(error instanceof ClientError && error.status === GrpcStatus.Unimplemented)) throw error;
    return null;
  }
  return violations;
}
