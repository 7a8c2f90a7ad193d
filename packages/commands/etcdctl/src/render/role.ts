/** Renders roles and their permissions. */

import { concatBytes, equalBytes, prefixEnd, quoteBytes, utf8ToBytes } from "@kvorum/base";
import { messageRendering, type Output, type Rendering } from "@kvorum/command-kit";
import { authpb, etcdserverpb as pb } from "@kvorum/proto";
import type { KeyRange } from "../key-range.ts";
import { type FieldsOptions, headerFields } from "./header.ts";

export function roleRendering(
  response: pb.AuthRoleGetResponse,
  options: FieldsOptions & { readonly role: string },
): Rendering {
  return messageRendering(pb.messageTypes["AuthRoleGetResponse"]!, response, {
    simple: (output) => roleLines(output, options.role, response.perm),
    fields: (output) => {
      headerFields(output, response.header, options);
      for (const permission of response.perm) {
        output.line(`"PermType" :  ${permissionName(permission.permType)}`);
        output.line(`"Key" : ${quoteBytes(permission.key)}`);
        output.line(`"RangeEnd" : ${quoteBytes(permission.rangeEnd)}`);
      }
    },
  });
}

function permissionName(type: number): string {
  const entry = Object.entries(authpb.PermissionType).find(([, value]) => value === type);
  return entry?.[0] ?? String(type);
}

function roleLines(output: Output, role: string, permissions: readonly authpb.Permission[]): void {
  output.line(`Role ${role}`);
  // The root role has full access without any explicit permissions.
  const all = { permType: authpb.PermissionType.READWRITE, key: EMPTY, rangeEnd: Uint8Array.of(0) };
  const shown = role === "root" && permissions.length === 0 ? [all] : permissions;
  for (const [title, type] of [
    ["KV Read:", authpb.PermissionType.READ],
    ["KV Write:", authpb.PermissionType.WRITE],
  ] as const) {
    output.line(title);
    for (const permission of shown) {
      if (permission.permType !== type && permission.permType !== authpb.PermissionType.READWRITE) {
        continue;
      }
      output.bytesLine(concatBytes([TAB, rangeText(permission), ...prefixNote(permission)]));
    }
  }
}

const EMPTY = new Uint8Array(0);
const TAB = Uint8Array.of(9);

/** Formats a key range as `key`, `[key, end)` or `[key, <open ended>`. */
export function rangeText({ key, rangeEnd }: KeyRange): Uint8Array {
  if (rangeEnd.length === 0) return key;
  // The start key is omitted if the range covers the whole keyspace.
  const start = isZero(key) && isZero(rangeEnd) ? EMPTY : key;
  // Like Go's etcdctl, omit the closing bracket for an open-ended range.
  const end = isZero(rangeEnd) ? [utf8ToBytes("<open ended>")] : [rangeEnd, utf8ToBytes(")")];
  return concatBytes([utf8ToBytes("["), start, utf8ToBytes(", "), ...end]);
}

/** Returns ` (prefix key)` if a bounded range is a prefix. */
function prefixNote({ key, rangeEnd }: KeyRange): Uint8Array[] {
  const isPrefix = key.length > 0 && !isZero(rangeEnd) && equalBytes(prefixEnd(key), rangeEnd);
  return isPrefix ? [utf8ToBytes(" (prefix "), key, utf8ToBytes(")")] : [];
}

function isZero(bytes: Uint8Array): boolean {
  return bytes.length === 1 && bytes[0] === 0;
}
