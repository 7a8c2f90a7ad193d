/** The differences between a restored state and the archived one, and the writes that make them. */

import { latin1ToBytes, utf8ToBytes } from "@kvorum/base";
import { printable, RECORD_ROLES } from "@kvorum/feature-kit/command";
import { bytesField, fromBytes, toBytes } from "@kvorum/key-formats/bytes";
import { joinHeader, splitHeader } from "@kvorum/key-formats/consul";
import { authpb, type Init, etcdserverpb as pb, raftpb } from "@kvorum/proto";
import {
  AuthField,
  encodeKeyspaceRequest,
  RequestField,
  type Store,
  USER_ROOT,
  wrapRequest,
} from "@kvorum/store";

export interface Correction {
  /** These names enter the cluster ID, so they must never change. */
  readonly kind: "revoked" | "omitted" | "omitted-v2" | "released";
  /** The ID of a public key, or a key as a latin1 string. */
  readonly key: string;
}

/** Each Consul lock has a key `<prefix><session>/<locked key>`. */
export const CONSUL_LOCKS = "kvorum/consul/locks/";

const LISTED_CORRECTIONS = 100;

/** Applies the corrections as log entries. They create at most one revision. */
export function applyCorrections(store: Store, corrections: readonly Correction[]): void {
  const applyEntry = (data: Uint8Array): void => {
    const position = { index: store.appliedIndex + 1, term: store.appliedTerm };
    const entry = { ...position, type: raftpb.EntryType.EntryNormal, data };
    const { error, keyspace } = store.apply(entry, { nowMs: 0 });
    if (error !== null) throw error;
    if (keyspace instanceof Error) throw keyspace;
  };
  const apply = (field: number, request: Uint8Array): void =>
    applyEntry(wrapRequest(field, request, { prefix: 0 }, 1, store.auth.rootCaller));

  const success: Init<pb.RequestOp>[] = [];
  for (const { kind, key } of corrections) {
    if (kind === "omitted") success.push({ requestDeleteRange: { key: latin1ToBytes(key) } });
    else if (kind === "released") success.push(...release(store, key));
    else if (kind === "omitted-v2")
      applyEntry(encodeKeyspaceRequest(1n, { method: "DELETE", path: USER_ROOT + key }));
    else {
      const name = RECORD_ROLES.revocations;
      if (store.auth.role(name) === undefined)
        apply(AuthField.ROLE_ADD, pb.encodeAuthRoleAddRequest({ name }));
      const perm = { permType: authpb.PermissionType.READ, key: utf8ToBytes(key) };
      apply(
        AuthField.ROLE_GRANT_PERMISSION,
        pb.encodeAuthRoleGrantPermissionRequest({ name, perm }),
      );
    }
  }
  if (success.length > 0) apply(RequestField.TXN, pb.encodeTxnRequest({ success }));
}

/**
 * Releases a Consul lock as the invalidation of its session would. A session with the behavior
 * `delete`, such as Patroni's, must not leave its key, because nothing would ever remove it.
 */
function release(store: Store, name: string): Init<pb.RequestOp>[] {
  const key = latin1ToBytes(name);
  const entry = store.keys.read(key, store.revision)!;
  const content = splitHeader(name, fromBytes(entry.value));
  const lockKey = latin1ToBytes(`${CONSUL_LOCKS}${content.session}/${name}`);
  const lock = store.keys.read(lockKey, store.revision)!;
  const value = toBytes(joinHeader(name, { ...content, session: "" }));
  return [
    { requestDeleteRange: { key: lockKey } },
    fromBytes(lock.value).includes('"behavior":"delete"')
      ? { requestDeleteRange: { key } }
      : { requestPut: { key, value, lease: entry.lease } },
  ];
}

/** Returns the corrections for the JSON output. */
export const correctionsJson = (corrections: readonly Correction[]) =>
  corrections.map(({ kind, key }) => ({
    kind,
    ...bytesField("key", fromBytes(latin1ToBytes(key))),
  }));

export function describeCorrections(corrections: readonly Correction[]): string[] {
  if (corrections.length === 0) return [];
  const lines = corrections.slice(0, LISTED_CORRECTIONS).map(({ kind, key }) => {
    const name = printable(latin1ToBytes(key));
    return {
      revoked: `  The public key ${name} stays revoked`,
      omitted: `  The leased key ${name} is omitted, because another holder took over`,
      "omitted-v2": `  The v2 key ${name} is omitted, because another holder took over`,
      released: `  The Consul lock ${name} is released, because another session acquired it`,
    }[kind];
  });
  const unlisted = corrections.length - lines.length;
  return [
    "Corrections for later revocations and lock handovers (--exact restores without them):",
    ...lines,
    ...(unlisted > 0 ? [`  ${unlisted} more, which -w json lists`] : []),
  ];
}
