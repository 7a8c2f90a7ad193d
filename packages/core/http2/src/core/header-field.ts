/**
 * A decoded header field with two precomputed properties: whether the protocol defines its name,
 * and whether the name and value are well-formed. Fields in the static and dynamic tables are
 * shared objects, so repeated requests do not pay for these checks.
 *
 * Names and values are latin1 strings, one character per received byte.
 */

/** IDs of header names defined by HTTP/2 or gRPC. All other names are NAME_OTHER. */
export const NAME_OTHER = 0;
export const NAME_AUTHORITY = 1;
export const NAME_METHOD = 2;
export const NAME_PATH = 3;
export const NAME_SCHEME = 4;
export const NAME_STATUS = 5;
export const NAME_UNKNOWN_PSEUDO = 6;
export const NAME_CONTENT_TYPE = 7;
export const NAME_TE = 8;
export const NAME_GRPC_TIMEOUT = 9;
export const NAME_GRPC_ENCODING = 10;
export const NAME_GRPC_ACCEPT_ENCODING = 11;
export const NAME_CONTENT_LENGTH = 12;
export const NAME_CONNECTION_SPECIFIC = 13;
export const NAME_HOST = 14;
export const NAME_GRPC_STATUS = 15;
export const NAME_GRPC_MESSAGE = 16;

const knownNames: ReadonlyMap<string, number> = new Map([
  [":authority", NAME_AUTHORITY],
  [":method", NAME_METHOD],
  [":path", NAME_PATH],
  [":scheme", NAME_SCHEME],
  [":status", NAME_STATUS],
  ["content-type", NAME_CONTENT_TYPE],
  ["te", NAME_TE],
  ["grpc-timeout", NAME_GRPC_TIMEOUT],
  ["grpc-encoding", NAME_GRPC_ENCODING],
  ["grpc-accept-encoding", NAME_GRPC_ACCEPT_ENCODING],
  ["content-length", NAME_CONTENT_LENGTH],
  ["connection", NAME_CONNECTION_SPECIFIC],
  ["proxy-connection", NAME_CONNECTION_SPECIFIC],
  ["keep-alive", NAME_CONNECTION_SPECIFIC],
  ["transfer-encoding", NAME_CONNECTION_SPECIFIC],
  ["upgrade", NAME_CONNECTION_SPECIFIC],
  ["host", NAME_HOST],
  ["grpc-status", NAME_GRPC_STATUS],
  ["grpc-message", NAME_GRPC_MESSAGE],
]);

/** Per-field overhead in a table or header list (RFC 7541 section 4.1). */
export const FIELD_OVERHEAD_BYTES = 32;

export class HeaderField {
  readonly name: string;
  readonly value: string;
  /** One of the NAME_ constants. */
  readonly nameId: number;
  /** The length of the name and the value, plus 32 bytes of overhead. */
  readonly sizeBytes: number;
  /** False if the field is malformed according to RFC 9113 section 8.2.1. */
  readonly isWellFormed: boolean;

  constructor(name: string, value: string, sharedName: HeaderField | null) {
    this.name = name;
    this.value = value;
    this.sizeBytes = name.length + value.length + FIELD_OVERHEAD_BYTES;
    if (sharedName !== null) {
      this.nameId = sharedName.nameId;
      this.isWellFormed =
        (sharedName.isWellFormed || isValidName(name, sharedName.nameId)) && isValidValue(value);
    } else {
      const isPseudo = name.charCodeAt(0) === 0x3a;
      this.nameId = knownNames.get(name) ?? (isPseudo ? NAME_UNKNOWN_PSEUDO : NAME_OTHER);
      this.isWellFormed = isValidName(name, this.nameId) && isValidValue(value);
    }
  }

  get isPseudo(): boolean {
    return this.nameId >= NAME_AUTHORITY && this.nameId <= NAME_UNKNOWN_PSEUDO;
  }
}

/**
 * Returns false if the name contains an uppercase letter, a space, a control character or a
 * non-ASCII byte. A colon is allowed only as the prefix of a pseudo-header.
 */
function isValidName(name: string, nameId: number): boolean {
  if (nameId !== NAME_OTHER) return nameId !== NAME_UNKNOWN_PSEUDO || name.length > 1;
  if (name.length === 0) return false;
  for (let i = 0; i < name.length; i++) {
    const code = name.charCodeAt(i);
    if (code <= 0x20 || code >= 0x7f || code === 0x3a || (code >= 0x41 && code <= 0x5a)) {
      return false;
    }
  }
  return true;
}

/**
 * Returns false if the value contains NUL, CR or LF, or if it starts or ends with a space or tab.
 */
function isValidValue(value: string): boolean {
  const length = value.length;
  if (length === 0) return true;
  for (let i = 0; i < length; i++) {
    const code = value.charCodeAt(i);
    if (code === 0 || code === 0x0a || code === 0x0d) return false;
  }
  const first = value.charCodeAt(0);
  const last = value.charCodeAt(length - 1);
  return first !== 0x20 && first !== 0x09 && last !== 0x20 && last !== 0x09;
}
