/**
 * Validates a put before it is proposed. Equivalent to `checkPut` and `putCost`, but works on the
 * client's encoded request without decoding it.
 */

import { RequestError } from "@kvorum/proto";
import { parsePut } from "../log-entry/entry-parser.ts";
import { PutFields } from "../mvcc/mvcc-store.ts";
import { putCostOf } from "./quota.ts";

/**
 * Parses and validates puts. An instance holds the most recently parsed put, so each service needs
 * a separate instance.
 */
export class PutAdmission {
  readonly #put: PutFields = new PutFields();

  /**
   * Parses a PutRequest and returns its quota cost in bytes. The request bytes can then be put into
   * a log entry unchanged. Validation is left to `check`, because the quota must be checked first.
   * @throws DecodeError if the bytes are not a valid PutRequest.
   */
  read(request: Uint8Array): number {
    const put = this.#put;
    parsePut(request, 0, request.length, put);
    return putCostOf({
      keyBytes: put.keyEnd - put.keyStart,
      valueBytes: put.valueEnd - put.valueStart,
    });
  }

  /** The key length of the last parsed put if it has a lease, otherwise 0. */
  get leasedKeyBytes(): number {
    const put = this.#put;
    return (put.leaseLow | put.leaseHigh) === 0 ? 0 : put.keyEnd - put.keyStart;
  }

  /**
   * Validates the last parsed put.
   * @throws RequestError EmptyKey, ValueProvided, LeaseProvided.
   */
  check(): void {
    const put = this.#put;
    if (put.keyEnd === put.keyStart) throw new RequestError("EmptyKey");
    if (put.ignoresValue && put.valueEnd !== put.valueStart) {
      throw new RequestError("ValueProvided");
    }
    if (put.ignoresLease && (put.leaseLow | put.leaseHigh) !== 0) {
      throw new RequestError("LeaseProvided");
    }
  }
}
