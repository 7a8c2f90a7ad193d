/** A store harness for auth tests that applies requests as a given user. */

import { utf8ToBytes } from "@kvorum/base";
import { type authpb, etcdserverpb, type Init } from "@kvorum/proto";
import type { ApplyOutcome } from "../response.ts";
import type { StoreOptions } from "../store.ts";
import { bytes, StoreHarness } from "./store-harness.ts";

type RaftRequest = Init<etcdserverpb.InternalRaftRequest>;

/** A fake password hasher with readable output: `hash(<password>)`. */
export const plainHasher = { hash: (password: string) => utf8ToBytes(`hash(${password})`) };

/** Returns `hash(<password>)` in base64, the encoding that etcd 3.5 and later propose. */
export function hashed(password: string): string {
  return Buffer.from(`hash(${password})`).toString("base64");
}

export class AuthHarness extends StoreHarness {
  constructor(options: Partial<StoreOptions> = {}) {
    super({ passwordHasher: plainHasher, ...options });
  }

  /**
   * Applies a request as `username` ("" for anonymous). `authRevision` defaults to the current one.
   */
  applyAs(
    username: string,
    request: RaftRequest,
    authRevision: number = this.store.auth.revision,
  ): ApplyOutcome {
    const ID = BigInt(this.index + 1) + 0x694d_0000_0000_0000n;
    const caller = username === "" ? {} : { username, authRevision };
    return this.apply({ ...request, header: { ID, ...caller } });
  }

  /** Calls `applyAs` and returns the error code, or null on success. */
  codeAs(username: string, request: RaftRequest, authRevision?: number): string | null {
    return this.applyAs(username, request, authRevision).error?.code ?? null;
  }

  /** Applies a request as root and returns the response body. Throws if the request fails. */
  do(request: RaftRequest): Uint8Array {
    const outcome = this.applyAs("root", request);
    if (outcome.error !== null) throw outcome.error;
    return outcome.response!.body;
  }

  addUser(name: string, roles: readonly string[] = []): void {
    this.do({ authUserAdd: { name, hashedPassword: hashed(name) } });
    for (const role of roles) this.do({ authUserGrantRole: { user: name, role } });
  }

  /** Adds a role. Each permission is a `[type, key, rangeEnd]` tuple. */
  addRole(
    name: string,
    permissions: readonly (readonly [type: number, key: string, rangeEnd: string])[] = [],
  ): void {
    this.do({ authRoleAdd: { name } });
    for (const [permType, key, rangeEnd] of permissions) {
      this.grantPermission(name, { permType, key: bytes(key), rangeEnd: bytes(rangeEnd) });
    }
  }

  grantPermission(name: string, perm: Init<authpb.Permission>): void {
    this.do({ authRoleGrantPermission: { name, perm } });
  }

  /** Adds the root user with the root role, and enables auth. */
  enable(): void {
    this.addUser("root", ["root"]);
    this.do({ authEnable: {} });
  }

  /** Authenticates the user and returns the token. */
  login(name: string, prefix = "AAAAAAAAAAAAAAAA"): string {
    const body = this.do({ authenticate: { name, simpleToken: prefix } });
    return etcdserverpb.decodeAuthenticateResponse(body).token;
  }

  setClusterVersion(ver: string): void {
    this.do({ clusterVersionSet: { ver } });
  }
}
