/**
 * Capabilities of the supported target releases: which log entries each can apply and which
 * database records it knows. docs/spec/disk-format.md 8; docs/spec/apply.md 2 and 3.
 */

import { AssertionError, isNewerVersion, parseVersion } from "@kvorum/base";
import { DecodeError, etcdserverpb, membershippb, raftpb } from "@kvorum/proto";
import { decodeV2Request, EntryParser, RequestField } from "@kvorum/store";

const MAJOR = 3;
const OLDEST_MINOR = 4;
const NEWEST_MINOR = 7;
/** Maximum size of a whole WAL record before 3.5. */
const OLD_RECORD_BYTES = 10 * 1024 * 1024 - 8;
/** Upper bound on the size of a WAL record, excluding the entry's data. */
const RECORD_OVERHEAD_BYTES = 64;

const AUTH_STATUS = 1013;
const AUTH_USER_ADD = 1100;
const AUTH_USER_CHANGE_PASSWORD = 1103;

export class Release {
  readonly minor: number;
  readonly #parser: EntryParser = new EntryParser();

  private constructor(minor: number) {
    this.minor = minor;
  }

  /** Parses `X.Y`. Returns null if the string is malformed or the release is not supported. */
  static parse(text: string): Release | null {
    const match = /^(\d+)\.(\d+)$/.exec(text);
    return match === null ? null : Release.#of(Number(match[1]), Number(match[2]));
  }

  /**
   * Returns the release for cluster version `X.Y.Z`, or the oldest release if the version is
   * undecided.
   */
  static ofClusterVersion(version: string | null): Release | null {
    if (version === null) return new Release(OLDEST_MINOR);
    const parsed = parseVersion(version);
    return parsed === null ? null : Release.#of(parsed.major, Math.max(parsed.minor, OLDEST_MINOR));
  }

  static #of(major: number, minor: number): Release | null {
    if (major !== MAJOR || !(minor >= OLDEST_MINOR && minor <= NEWEST_MINOR)) return null;
    return new Release(minor);
  }

  /** `X.Y` */
  get text(): string {
    return `${MAJOR}.${this.minor}`;
  }

  /** `X.Y.0`, the format of cluster and storage versions. */
  get version(): string {
    return `${this.text}.0`;
  }

  /** Whether this release is older than `version`. */
  isBelow(version: string): boolean {
    return isNewerVersion(version, this.version);
  }

  /** Whether the release stores `meta/term` and `meta/confState`. */
  get storesTerm(): boolean {
    return this.minor >= 5;
  }

  /**
   * Whether the release has the v2 API. Releases without it fail to start if v2 data is present.
   */
  get servesV2(): boolean {
    return this.minor <= 5;
  }

  get knowsDowngrades(): boolean {
    return this.minor >= 5;
  }

  get hasStorageVersion(): boolean {
    return this.minor >= 6;
  }

  /** Returns the reason why the release cannot apply this entry, or null if it can. */
  rejection(entry: raftpb.Entry): string | null {
    const { Data: data } = entry;
    if (data !== null && this.minor < 5 && data.length + RECORD_OVERHEAD_BYTES > OLD_RECORD_BYTES) {
      return `its ${data.length} bytes exceed the maximum WAL record size`;
    }
    if (entry.Type === raftpb.EntryType.EntryConfChange) return null;
    if (entry.Type !== raftpb.EntryType.EntryNormal) return `it has type ${entry.Type}`;
    if (data === null || data.length === 0) return null;
    try {
      this.#parser.parse(data);
      return this.#parser.isV2 ? this.#v2Rejection(data) : this.#requestRejection();
    } catch (error) {
      const isUnreadable =
        error instanceof DecodeError ||
        error instanceof AssertionError ||
        error instanceof SyntaxError;
      if (isUnreadable) return error.message;
      throw error;
    }
  }

  /**
   * Whether the release would ignore reads in this entry, and so could apply a transaction that the
   * other members rejected. Call only for an entry that the release can apply.
   */
  dropsReadsOf({ Type, Data }: raftpb.Entry): boolean {
    if (this.minor >= 7 || Type !== raftpb.EntryType.EntryNormal || Data === null) return false;
    this.#parser.parse(Data);
    if (this.#parser.field !== RequestField.TXN) return false;
    const { success, failure } = etcdserverpb.decodeTxnRequest(this.#parser.body);
    return [...success, ...failure].some(({ requestRange }) => requestRange !== null);
  }

  #v2Rejection(data: Uint8Array): string | null {
    const { command } = decodeV2Request(data);
    if (command.kind === "version") {
      const rejection = this.#versionRejection(command.version);
      if (rejection !== null) return rejection;
    }
    if (this.minor >= 7) return "it is a v2 request";
    const isSetter = command.kind === "version" || command.kind === "attributes";
    return this.minor === 6 && !isSetter ? "it is a v2 request" : null;
  }

  #requestRejection(): string | null {
    const { field, body } = this.#parser;
    switch (field) {
      case RequestField.CLUSTER_VERSION_SET:
        return (
          this.#needs(5, field) ??
          this.#versionRejection(membershippb.decodeClusterVersionSetRequest(body).ver)
        );
      case AUTH_STATUS:
      case RequestField.CLUSTER_MEMBER_ATTR_SET:
      case RequestField.DOWNGRADE_INFO_SET:
        return this.#needs(5, field);
      case RequestField.DOWNGRADE_VERSION_TEST:
        return this.#needs(6, field);
      case AUTH_USER_ADD: {
        const { password, hashedPassword } = etcdserverpb.decodeAuthUserAddRequest(body);
        return this.#passwordRejection(password, hashedPassword);
      }
      case AUTH_USER_CHANGE_PASSWORD: {
        const request = etcdserverpb.decodeAuthUserChangePasswordRequest(body);
        return this.#passwordRejection(request.password, request.hashedPassword);
      }
      default:
        return null;
    }
  }

  /**
   * Rejects an entry that has only a hashed password, because etcd 3.4 would ignore the hash and
   * store a hash of the empty password.
   */
  #passwordRejection(password: string, hashedPassword: string): string | null {
    if (this.minor >= 5 || hashedPassword === "" || password !== "") return null;
    return "it carries a hashed password";
  }

  #versionRejection(version: string): string | null {
    return this.isBelow(version) ? `it sets the cluster version ${version}` : null;
  }

  #needs(minor: number, field: number): string | null {
    return this.minor >= minor ? null : `it carries request ${field} of ${MAJOR}.${minor}`;
  }
}
