/**
 * The cluster's active alarms and the members that raised them. Alarms are replicated and stored in
 * bucket `alarm` (the key is the encoded AlarmMember, the value is empty) until they are
 * deactivated. `apply` enforces them by checking `hasNoSpace` and `hasCorrupt`.
 *
 * As in etcd, member ids and alarm types are not validated. NONE (0) is never stored.
 * docs/spec/api.md 7.1; docs/spec/apply.md 5.7; docs/spec/disk-format.md 6.
 */

import { bytesToHex, CorruptionError, EMPTY_BYTES } from "@kvorum/base";
import { DecodeError, etcdserverpb } from "@kvorum/proto";
import type { Backend } from "../backend-port.ts";
import type { AlarmCommands } from "../interfaces.ts";

const { NONE, NOSPACE, CORRUPT } = etcdserverpb.AlarmType;

export class Alarms implements AlarmCommands {
  #backend: Backend;
  /** Member ids by alarm type, in ascending order. No list is empty. */
  readonly #members = new Map<number, bigint[]>();

  /** @throws CorruptionError if a stored alarm cannot be decoded. */
  constructor(options: { backend: Backend }) {
    this.#backend = options.backend;
    this.#restore();
  }

  get hasNoSpace(): boolean {
    return this.#members.has(NOSPACE);
  }

  get hasCorrupt(): boolean {
    return this.#members.has(CORRUPT);
  }

  /** Reloads all alarms from `backend`, for example after a snapshot is installed. */
  reload(backend: Backend): void {
    this.#backend = backend;
    this.#members.clear();
    this.#restore();
  }

  activate(alarm: etcdserverpb.AlarmMember): readonly etcdserverpb.AlarmMember[] {
    if (alarm.alarm === NONE) return [];
    const { memberID, alarm: type } = alarm;
    if (this.#add(memberID, type)) {
      this.#backend.put("alarm", etcdserverpb.encodeAlarmMember(alarm), EMPTY_BYTES);
    }
    return [{ memberID, alarm: type }];
  }

  deactivate(alarm: etcdserverpb.AlarmMember): readonly etcdserverpb.AlarmMember[] {
    const { memberID, alarm: type } = alarm;
    const members = this.#members.get(type);
    const at = members === undefined ? -1 : members.indexOf(memberID);
    if (members === undefined || at < 0) return [];
    members.splice(at, 1);
    if (members.length === 0) this.#members.delete(type);
    this.#backend.delete("alarm", etcdserverpb.encodeAlarmMember(alarm));
    return [{ memberID, alarm: type }];
  }

  /** Lists alarms sorted by type, then member id, so that the order is the same on all members. */
  list(alarm: number): readonly etcdserverpb.AlarmMember[] {
    const types = alarm === NONE ? [...this.#members.keys()].sort((a, b) => a - b) : [alarm];
    const alarms: etcdserverpb.AlarmMember[] = [];
    for (const type of types) {
      for (const memberID of this.#members.get(type) ?? []) alarms.push({ memberID, alarm: type });
    }
    return alarms;
  }

  /** Returns true if the alarm was not already active. */
  #add(memberID: bigint, type: number): boolean {
    const members = this.#members.get(type);
    if (members === undefined) {
      this.#members.set(type, [memberID]);
      return true;
    }
    let at = 0;
    while (at < members.length && members[at]! < memberID) at++;
    if (members[at] === memberID) return false;
    members.splice(at, 0, memberID);
    return true;
  }

  #restore(): void {
    this.#backend.scan("alarm", { start: EMPTY_BYTES, end: null }, (key) => {
      const { memberID, alarm } = decodeKey(key);
      if (alarm !== NONE) this.#add(memberID, alarm);
      return true;
    });
  }
}

function decodeKey(key: Uint8Array): etcdserverpb.AlarmMember {
  try {
    return etcdserverpb.decodeAlarmMember(key);
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    throw new CorruptionError(`alarm ${bytesToHex(key)}: ${error.message}`, {
      file: "bucket alarm",
      offset: -1,
    });
  }
}
