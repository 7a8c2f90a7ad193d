/**
 * The Auth service. docs/spec/api.md 8. Everything except password handling is decided at apply
 * time. This module hashes passwords before they enter the log, and verifies a password before
 * requesting a token.
 */

import { bytesToUtf8 } from "@kvorum/base";
import type { GrpcRoutes, UnaryCall } from "@kvorum/http2";
import {
  etcdserverpb,
  isGoClient,
  isRenewedToken,
  isRepeatedLogin,
  RENEWED_TOKEN_PREFIX,
  RequestError,
} from "@kvorum/proto";
import { MAX_BBOLT_KEY_BYTES } from "@kvorum/storage";
import { AuthField } from "@kvorum/store";
import type { Passwords } from "../auth/passwords.ts";
import type { TokenAuthority } from "../auth/signed-tokens.ts";
import type { GrpcMember } from "../calls/grpc-member.ts";
import { failCall, GatedRoutes, orFail } from "../calls/unary.ts";
import { HEAP_COSTS } from "../memory/heap-budget.ts";
import { fitsRole } from "./role-size.ts";

const service = "/etcdserverpb.Auth";

export interface AuthServiceOptions {
  readonly passwords: Passwords;
  /** Generates the random letters that precede the dot in a new token. They must be unguessable. */
  readonly tokenPrefix: () => string;
  /**
   * The token authority. Absent with --auth-token=simple. If it is set, Authenticate returns a
   * token issued by the authority instead of the token from the log.
   */
  readonly tokens?: TokenAuthority | null;
}

export function registerAuth(
  routes: GrpcRoutes,
  member: GrpcMember,
  options: AuthServiceOptions,
): void {
  const gated = new GatedRoutes(routes, member, service);
  const { passwords } = options;

  /** Users, roles and permissions are cached on the heap. */
  const admitAccountData = (request: Uint8Array): void => {
    const costBytes = HEAP_COSTS.account + request.length;
    if (!member.heap.admits("data", costBytes)) throw new RequestError("MemoryExhausted");
  };

  /** Registers a method whose request is proposed unchanged. */
  const proposed = <Request>(
    method: string,
    field: number,
    decode: (bytes: Uint8Array) => Request,
    check: (request: Request, bytes: Uint8Array, call: UnaryCall) => void = () => {},
  ): void =>
    gated.unary(method, decode, (request, call, bytes) => {
      check(request, bytes, call);
      member.proposeCall(field, bytes, call, member.callers.of(call));
    });
  proposed("AuthEnable", AuthField.ENABLE, etcdserverpb.decodeAuthEnableRequest);
  proposed("AuthDisable", AuthField.DISABLE, etcdserverpb.decodeAuthDisableRequest);
  proposed("UserDelete", AuthField.USER_DELETE, etcdserverpb.decodeAuthUserDeleteRequest);
  proposed("UserGet", AuthField.USER_GET, etcdserverpb.decodeAuthUserGetRequest);
  proposed("UserList", AuthField.USER_LIST, etcdserverpb.decodeAuthUserListRequest);
  proposed("UserGrantRole", AuthField.USER_GRANT_ROLE, etcdserverpb.decodeAuthUserGrantRoleRequest);
  proposed(
    "UserRevokeRole",
    AuthField.USER_REVOKE_ROLE,
    etcdserverpb.decodeAuthUserRevokeRoleRequest,
  );
  proposed(
    "RoleAdd",
    AuthField.ROLE_ADD,
    etcdserverpb.decodeAuthRoleAddRequest,
    (request, bytes) => {
      checkName(request);
      admitAccountData(bytes);
    },
  );
  proposed("RoleDelete", AuthField.ROLE_DELETE, etcdserverpb.decodeAuthRoleDeleteRequest);
  proposed("RoleGet", AuthField.ROLE_GET, etcdserverpb.decodeAuthRoleGetRequest);
  proposed("RoleList", AuthField.ROLE_LIST, etcdserverpb.decodeAuthRoleListRequest);
  proposed(
    "RoleGrantPermission",
    AuthField.ROLE_GRANT_PERMISSION,
    etcdserverpb.decodeAuthRoleGrantPermissionRequest,
    ({ name, perm }, bytes, call) => {
      // An etcd 3.4 member panics on an entry without a permission.
      if (perm === null) {
        member.callers.admin(call);
        throw new RequestError("PermissionNotGiven");
      }
      const role = member.store.auth.role(name);
      if (role !== undefined && !fitsRole(role, perm)) {
        member.callers.admin(call);
        throw new RequestError("RoleTooLarge");
      }
      admitAccountData(bytes);
    },
  );
  proposed(
    "RoleRevokePermission",
    AuthField.ROLE_REVOKE_PERMISSION,
    etcdserverpb.decodeAuthRoleRevokePermissionRequest,
  );

  gated.unary("AuthStatus", etcdserverpb.decodeAuthStatusRequest, (_request, call, bytes) => {
    const caller = member.callers.of(call);
    // An etcd 3.4 member panics on this entry. Until the cluster version is decided, any member
    // may run that release.
    const { cluster } = member.replica.versions;
    if (cluster === null || speaks34(cluster)) readAuthStatus(member, call);
    else member.proposeCall(AuthField.STATUS, bytes, call, caller);
  });

  /**
   * Hashes a new password and proposes the change. The entry normally contains only the hash. If
   * etcd 3.4 members must read the entry, it also contains the plaintext password, because those
   * members do not understand the hash field.
   */
  const proposePassword = (
    password: string,
    call: UnaryCall,
    propose: (fields: { password: string; hashedPassword: string }) => void,
    stored?: Uint8Array,
  ): void => {
    // Authorize first, so that no password is hashed for a request that would be rejected at apply
    // time.
    member.callers.admin(call);
    settle(member, call, passwords.hash(password, call, stored && bytesToUtf8(stored)), (hash) =>
      propose({
        password: speaks34(member.replica.versions.cluster) ? password : "",
        hashedPassword: Buffer.from(hash).toString("base64"),
      }),
    );
  };

  gated.unary(
    "UserAdd",
    etcdserverpb.decodeAuthUserAddRequest,
    ({ name, password, options: userOptions }, call, bytes) => {
      checkName({ name });
      admitAccountData(bytes);
      const propose = (fields: { password?: string; hashedPassword?: string }): void => {
        const request = etcdserverpb.encodeAuthUserAddRequest({
          name,
          options: userOptions,
          ...fields,
        });
        member.proposeCall(AuthField.USER_ADD, request, call, member.callers.of(call));
      };
      if (userOptions?.noPassword === true) propose({});
      else proposePassword(password, call, propose);
    },
  );

  gated.unary(
    "UserChangePassword",
    etcdserverpb.decodeAuthUserChangePasswordRequest,
    ({ name, password, hashedPassword }, call) => {
      const propose = (fields: { password?: string; hashedPassword?: string }): void => {
        const request = etcdserverpb.encodeAuthUserChangePasswordRequest({ name, ...fields });
        member.proposeCall(AuthField.USER_CHANGE_PASSWORD, request, call, member.callers.of(call));
      };
      if (password === "") propose({ hashedPassword });
      else proposePassword(password, call, propose, member.store.auth.user(name)?.password);
    },
  );

  gated.unary("Authenticate", etcdserverpb.decodeAuthenticateRequest, (request, call) => {
    const check = (error: RequestError | null = null): void => {
      if (error === null) authenticate(member, request, call, options);
      else throw loginError(member, call, error);
    };
    // The stored password must reflect all changes made before the call.
    const checkWhenCurrent = (): void =>
      member.afterReadIndex((error) => orFail(member, call, () => check(error))(null), call);
    if (member.replica.reads.canReadNow) check();
    else if (!isLocal(member, call)) checkWhenCurrent();
    // A member that is behind waits only once. Applying the login's entry also reveals such changes.
    else if (!member.redirects.takes(call, "login"))
      authenticate(member, request, call, options, checkWhenCurrent);
  });
}

/** Serves AuthStatus as a linearizable read, without a log entry. */
function readAuthStatus(member: GrpcMember, call: UnaryCall): void {
  member.afterReadIndex((error) => {
    if (error !== null) {
      failCall(member, call, error);
      return;
    }
    const { auth, revision } = member.store;
    call.respondJoined(
      member.headers.field(revision, member.store.appliedTerm),
      etcdserverpb.encodeAuthStatusResponse({
        enabled: auth.isEnabled,
        authRevision: auth.revision,
      }),
    );
  }, call);
}

/**
 * Limits the length of a new user or role name, which becomes a database key. Kvorum's store
 * accepts longer keys than etcd's, but a key above etcd's limit would make it impossible to write a
 * snapshot.
 */
function checkName({ name }: { readonly name: string }): void {
  if (Buffer.byteLength(name) > MAX_BBOLT_KEY_BYTES) throw new RequestError("RequestTooLarge");
}

/**
 * Verifies the password, then distributes a token to every member through the log. Retries if users
 * or roles changed concurrently, because the verified password may be stale.
 * @param recheck - if given, it is called instead of rejecting the credentials.
 */
function authenticate(
  member: GrpcMember,
  request: etcdserverpb.AuthenticateRequest,
  call: UnaryCall,
  options: AuthServiceOptions,
  recheck?: () => void,
): void {
  const { auth } = member.store;
  const { name, password } = request;
  const reject = (code: RequestError["code"]): void => {
    if (recheck === undefined) throw new RequestError(code);
    recheck();
  };
  if (!auth.isEnabled) {
    reject("AuthNotEnabled");
    return;
  }
  const user = auth.user(name);
  if (user?.options?.noPassword === true) {
    reject("NoPasswordUser");
    return;
  }
  const { revision } = auth;
  const stored = user === undefined ? null : bytesToUtf8(user.password);
  const waiting = {
    requester: call.requester,
    get isOpen() {
      return call.isOpen;
    },
    connection: call.peer,
    heldBytes: name.length,
  };
  const verified = options.passwords.verify(password, stored, waiting).catch((error: unknown) => {
    throw error instanceof RequestError ? loginError(member, call, error) : error;
  });
  settle(member, call, verified, (isRight) => {
    if (!isRight) return reject("AuthFailed");
    // A caller that logs in as another user fetches a token to pass it on.
    const sender = member.callers.principalOf(call);
    const isRenewal = isRepeatedLogin(call) && (sender.auth !== "token" || sender.user === name);
    if (isRenewal && sender.auth === "token" && returnsCurrentToken(member, call)) return;
    const entry = etcdserverpb.encodeInternalAuthenticateRequest({
      name,
      simpleToken: (isRenewal ? RENEWED_TOKEN_PREFIX : "") + options.tokenPrefix(),
    });
    // Go's client closes a watch if the login for its new stream fails. Repeating a login is safe,
    // because the token of a lost attempt is never handed out.
    if (member.redirects.takes(call, "login")) return;
    member.redirects.track(call, { kind: "login" });
    member.propose(
      AuthField.AUTHENTICATE,
      entry,
      (error, response) => {
        member.redirects.untrack(call);
        try {
          const isLate = error?.code.startsWith("Timeout") && isLocal(member, call);
          if ((isLate || error?.code === "TimeoutDueToLeaderFail") && call.isOpen) {
            authenticate(member, request, call, options, recheck);
            return;
          }
          if (error !== null) throw loginError(member, call, error);
          if (!call.isOpen) return;
          if (auth.revision === revision) {
            const header = member.headers.field(response.revision, member.store.appliedTerm);
            const signed = options.tokens?.issue(name, revision, isRenewal);
            const body =
              signed === undefined
                ? response.body
                : etcdserverpb.encodeAuthenticateResponse({ token: signed });
            auth.tokens.shared?.handOut(etcdserverpb.decodeAuthenticateResponse(body).token, name);
            call.respondJoined(header, body);
          } else authenticate(member, request, call, options);
        } catch (cause) {
          failCall(member, call, cause);
        }
      },
      () => call.isOpen,
    );
  });
}

/**
 * Replaces the errors of a busy member, after which Go's client would close its watches. A timeout
 * stays as in etcd for other clients, which retry it, and on a member that has no leader.
 */
function loginError(member: GrpcMember, call: UnaryCall, error: RequestError): RequestError {
  const { code } = error;
  const isRejected = code === "TooManyRequests" || code === "ProposalDropped";
  const isLate =
    code.startsWith("Timeout") && member.replica.leadership.hasLeader && isGoClient(call);
  return isRejected || isLate ? new RequestError("LoginBusy") : error;
}

function isLocal(member: GrpcMember, login: UnaryCall): boolean {
  return member.redirects.actionFor(login, "login").isLocal === true;
}

/**
 * Go's client logs in again before each stream, and a member that is behind would need seconds to
 * apply a new token. It responds with the caller's valid token instead, which grants nothing new.
 */
function returnsCurrentToken(member: GrpcMember, call: UnaryCall): boolean {
  const { store, callers, headers } = member;
  const token = call.metadata("token") ?? "";
  if (!isLocal(member, call) || !isGoClient(call) || !isRenewedToken(token)) return false;
  if (callers.of(call)?.authRevision !== store.auth.revision) return false;
  call.respondJoined(
    headers.field(store.revision, member.store.appliedTerm),
    etcdserverpb.encodeAuthenticateResponse({ token }),
  );
  return true;
}

/** Passes the result of `work` to `then`. A rejection or exception fails the call. */
function settle<Result>(
  member: GrpcMember,
  call: UnaryCall,
  work: Promise<Result | null>,
  then: (result: Result) => void,
): void {
  work
    .then((result) => {
      if (result !== null && call.isOpen) then(result);
      // The call has closed. Responding frees its handler slot.
      else throw new RequestError("Canceled");
    })
    .catch((cause: unknown) => failCall(member, call, cause));
}

function speaks34(clusterVersion: string | null): boolean {
  if (clusterVersion === null) return false;
  const [major, minor] = clusterVersion.split(".").map(Number);
  return major! < 3 || (major === 3 && minor! < 5);
}
