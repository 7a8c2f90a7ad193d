/**
 * `/new?size=N` creates a discovery token, which the members of a new cluster use to find each
 * other. The response is the URL to pass to --discovery. The token is a v2 directory that expires
 * automatically. See docs/spec/v2-api.md 11.
 */

import { randomBytes } from "node:crypto";
import { KeyspaceError, type KeyspaceRequest, USER_ROOT } from "@kvorum/store";
import type { GrpcMember } from "../calls/grpc-member.ts";
import type { HttpExchange } from "../http/exchange.ts";
import { plainError } from "../http/plain-response.ts";
import type { Access } from "./access.ts";
import { ExchangeOrigin } from "./exchange-origin.ts";
import { KeyRequestError, respondKeyError } from "./key-errors.ts";
import { TOKEN_TTL_SECONDS } from "./limits.ts";
import type { WriteAdmission } from "./write-admission.ts";

const DIRECTORY = "/discovery";
const DEFAULT_SIZE = "3";

export function respondNewToken(
  exchange: HttpExchange,
  query: string,
  {
    member,
    writes,
    access,
  }: { readonly member: GrpcMember; readonly writes: WriteAdmission; readonly access: Access },
): void {
  const size = new URLSearchParams(query).get("size") ?? DEFAULT_SIZE;
  if (!/^[1-9][0-9]{0,2}$/.test(size)) {
    plainError(exchange, 400, "size must be a number of members from 1 to 999");
    return;
  }
  const key = `${DIRECTORY}/${randomBytes(16).toString("hex")}`;
  access.checkKey(exchange, { key, isWrite: true, isRecursive: false }, (isAllowed) => {
    if (!isAllowed) {
      respondKeyError(exchange, new KeyRequestError("unauthorized", "Insufficient credentials"));
      return;
    }
    const path = USER_ROOT + key;
    const expiration = BigInt(Math.floor(member.wallMs / 1000) + TOKEN_TTL_SECONDS) * 10n ** 9n;
    const steps: readonly KeyspaceRequest[] = [
      { method: "PUT", path, isDirectory: true, previousExists: false, expiration },
      { method: "PUT", path: `${path}/_config/size`, value: size },
    ];
    const origin = new ExchangeOrigin(exchange);
    const carryOut = (step: number): void => {
      if (step === steps.length) {
        const scheme = exchange.isSecure ? "https" : "http";
        exchange.setHeader("Content-Type", "text/plain; charset=utf-8");
        exchange.respond(200, `${scheme}://${exchange.header("host") ?? ""}/v2/keys${key}`);
        return;
      }
      writes.propose(steps[step]!, origin, (error, outcome) => {
        if (error !== null) respondKeyError(exchange, error);
        else if (outcome instanceof KeyspaceError) respondKeyError(exchange, outcome);
        else carryOut(step + 1);
      });
    };
    carryOut(0);
  });
}
