/** Rejects a write that violates a schema, before it is proposed. */

import { GrpcStatus, messageOf } from "@kvorum/base";
import { RequestError } from "@kvorum/proto";
import type { InterceptedRequest, RequestObserver } from "@kvorum/server/extension";
import { MAX_WAITING_BYTES } from "../limits.ts";
import type { Enforcer } from "./enforcer.ts";
import type { Check } from "./rule-set.ts";
import { writesOf } from "./writes.ts";

export class CheckedWrite implements RequestObserver {
  isDone = false;
  readonly #enforcer: Enforcer;
  readonly #request: InterceptedRequest;

  constructor(enforcer: Enforcer, request: InterceptedRequest) {
    this.#enforcer = enforcer;
    this.#request = request;
  }

  received(message: Uint8Array): void {
    this.isDone = true;
    const request = this.#request;
    try {
      const ruleSet = this.#enforcer.current();
      const checks = ruleSet.checksOf(writesOf(request.method, message));
      const inline = checks.length === 0 ? null : ruleSet.validateInline(checks);
      if (inline === null) return;
      // The message is valid only during this call.
      const kept = ruleSet.checksOf(writesOf(request.method, new Uint8Array(message)));
      this.#defer(message.length, () =>
        this.#violationOf(kept, typeof inline === "string" ? inline : null),
      );
    } catch (error) {
      this.#fail(error);
    }
  }

  #defer(sizeBytes: number, findViolation: () => Promise<string | null>): void {
    const [enforcer, request] = [this.#enforcer, this.#request];
    if (enforcer.waitingBytes > MAX_WAITING_BYTES) throw new RequestError("TooManyRequests");
    enforcer.waitingBytes += sizeBytes;
    const resume = request.defer();
    void findViolation()
      .then(
        (violation) => violation !== null && request.reject(GrpcStatus.InvalidArgument, violation),
        (error: unknown) => this.#fail(error),
      )
      .then(() => {
        enforcer.waitingBytes -= sizeBytes;
        resume();
      });
  }

  async #violationOf(checks: readonly Check[], known: string | null): Promise<string | null> {
    const request = this.#request;
    await this.#authorize(checks);
    if (known !== null) return known;
    const name = request.principal()?.user || request.peer.address.replace(/:\d+$/, "");
    const requester = { name, isOpen: () => request.isOpen };
    for (const check of checks) {
      const violation = await this.#enforcer.pool.validate(check, requester);
      if (violation !== null) return violation;
    }
    return null;
  }

  /** A caller that may not write a key neither learns about its schema nor occupies a worker. */
  async #authorize(checks: readonly Check[]): Promise<void> {
    const [enforcer, request] = [this.#enforcer, this.#request];
    const { replica } = enforcer.host;
    const isPermitted = (): boolean => {
      const principal = request.principal();
      if (!replica.isAuthEnabled || principal?.isPreauthorized === true) return true;
      return checks.every(({ write }) =>
        enforcer.permits(principal?.user ?? "", "write", write.key),
      );
    };
    if (isPermitted()) return;
    const hasToken = (request.header("token") ?? request.header("authorization")) !== undefined;
    // This member may not have applied the login or the permission yet.
    const error = await replica.readIndex();
    if (error !== null) throw error;
    if (isPermitted()) return;
    const principal = request.principal();
    if (hasToken && (principal === null || ["none", "certificate"].includes(principal.auth)))
      throw new RequestError("InvalidAuthToken");
    throw new RequestError(principal?.user ? "PermissionDenied" : "UserEmpty");
  }

  /** A request whose interceptor throws would proceed. */
  #fail(error: unknown): void {
    const request = this.#request;
    if (error instanceof RequestError) {
      request.reject(error.status, error.message, undefined, error.code);
      return;
    }
    if (request.isOpen) this.#enforcer.host.reportFailure("validate a value", error);
    request.reject(GrpcStatus.FailedPrecondition, `cannot validate the value: ${messageOf(error)}`);
  }
}
