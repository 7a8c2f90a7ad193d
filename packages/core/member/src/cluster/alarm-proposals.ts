/** The alarms that a member raises. They go through the Raft log like any other request. */

import { etcdserverpb } from "@kvorum/proto";
import type { Logger } from "@kvorum/telemetry";

const { AlarmAction, AlarmType } = etcdserverpb;

export interface AlarmProposalsOptions {
  readonly id: bigint;
  readonly logger: Pick<Logger, "warn">;
  readonly store: {
    readonly quotaBytes: number;
    readonly alarms: { readonly hasNoSpace: boolean };
  };
  /** Calls `settled` once, when the alarm is applied or the proposal fails. */
  readonly propose: (request: Uint8Array, settled: () => void) => void;
}

export class AlarmProposals {
  readonly #options: AlarmProposalsOptions;
  #isNoSpaceProposed = false;

  constructor(options: AlarmProposalsOptions) {
    this.#options = options;
  }

  /** Proposes NOSPACE for this member, unless that proposal is already in flight. */
  raiseNoSpace(): void {
    if (this.#isNoSpaceProposed) return;
    this.#isNoSpaceProposed = true;
    const { id, logger, propose, store } = this.#options;
    if (!store.alarms.hasNoSpace) {
      logger.warn("message exceeded backend quota; raising alarm", {
        "quota-size-bytes": store.quotaBytes,
        error: "etcdserver: no space",
      });
    }
    propose(activation(AlarmType.NOSPACE, id), () => {
      this.#isNoSpaceProposed = false;
    });
  }

  /** Proposes CORRUPT for a member whose keys differ from those of its peers. */
  raiseCorrupt(memberId: bigint): void {
    this.#options.propose(activation(AlarmType.CORRUPT, memberId), () => {});
  }
}

function activation(alarm: number, memberID: bigint): Uint8Array {
  return etcdserverpb.encodeAlarmRequest({ action: AlarmAction.ACTIVATE, memberID, alarm });
}
