/** The call helper of the auth, cluster and maintenance APIs. */

import { checkOptions, type Schema } from "@kvorum/base/options";
import type { Init } from "@kvorum/proto";
import * as pb from "@kvorum/proto/etcdserverpb";
import type { Client, Method } from "@kvorum/transport";
import type { CallOptions } from "./options.ts";
import { checkMessage } from "./raw-request.ts";
import { callSchema } from "./schemas.ts";

export type AdminCall = <Request, Response>(
  name: string,
  method: Method<Request, Response>,
  request: Init<Request>,
  options: CallOptions,
  schema?: Schema,
) => Promise<Response>;

/**
 * Returns a function that validates the options and the request's fields, then sends the request.
 * Each field of the request comes from a required argument, so an undefined field is rejected
 * instead of being sent as an empty value.
 */
export function adminCall(client: Client, group: string): AdminCall {
  return async (name, method, request, options, schema = callSchema) => {
    const call = `${group}.${name}()`;
    checkOptions(call, options, schema);
    for (const [field, value] of Object.entries(request as object)) {
      if (value === undefined || value === null)
        throw new TypeError(`${call}: ${field} is missing`);
    }
    const type = pb.methods.find(({ path }) => path === method.path)!.request;
    return await client.unary(method, checkMessage(call, type, request) as typeof request, options);
  };
}
