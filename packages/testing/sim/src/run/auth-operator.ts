/**
 * The operator that manages auth. It creates a user for each client, enables and disables auth, and
 * changes roles, permissions, passwords and users while the clients run. It uses the same services
 * as any client. It sends one request at a time, and retries each request until a response arrives.
 */

import { latin1ToBytes, type SeededRandom } from "@kvorum/base";
import { authpb, etcdserverpb } from "@kvorum/proto";
import { Credentials } from "../cluster/credentials.ts";
import type { Scheduler } from "../environment/scheduler.ts";
import type { Administrator } from "./administrator.ts";
import type { PlannedFault } from "./planned-fault.ts";

const ROOT = "root";
const ROOT_PASSWORD = "of-root";
const RETRY_MS = 50;
/** A request is abandoned after this many failed attempts. */
const MAX_ATTEMPTS = 200;
const { READ, WRITE, READWRITE } = authpb.PermissionType;

export interface AuthPlan {
  /**
   * Whether to use signed tokens instead of simple tokens. A signed token contains the user name,
   * whereas a simple token is replicated through the log.
   */
  readonly hasSignedTokens: boolean;
  /**
   * Whether auth is enabled at about the time that the clients start. If false, a fault may enable
   * auth later.
   */
  readonly isOnFromStart: boolean;
}

export function planAuth(
  random: SeededRandom,
  durationMs: number,
): { readonly auth: AuthPlan | null; readonly faults: readonly PlannedFault[] } {
  if (!random.chance(1, 4)) return { auth: null, faults: [] };
  const auth = { hasSignedTokens: random.chance(1, 3), isOnFromStart: random.chance(1, 2) };
  const faults = Array.from({ length: random.below(Math.ceil(durationMs / 250)) }, () => ({
    atMs: 300 + random.below(durationMs - 300),
    kind: "auth" as const,
    seed: random.nextUint32(),
  }));
  return { auth, faults };
}

interface Role {
  readonly name: string;
  readonly permissions: readonly {
    readonly type: number;
    readonly key: string;
    readonly rangeEnd: string;
  }[];
}

/**
 * Workload keys are under `hot/`, `list/` and other prefixes. The probe accesses its key as root.
 */
const roles: readonly Role[] = [
  { name: "all", permissions: [{ type: READWRITE, key: "\0", rangeEnd: "\0" }] },
  { name: "hot", permissions: [{ type: READWRITE, key: "hot/", rangeEnd: "hot0" }] },
  { name: "reader", permissions: [{ type: READ, key: "\0", rangeEnd: "\0" }] },
  {
    name: "pieces",
    permissions: [
      { type: READ, key: "hot/", rangeEnd: "hot/5" },
      { type: READ, key: "hot/5", rangeEnd: "hot0" },
      { type: WRITE, key: "hot/2", rangeEnd: "hot/7" },
    ],
  },
];

type Method = keyof typeof encoders;

const encoders = {
  RoleAdd: etcdserverpb.encodeAuthRoleAddRequest,
  RoleDelete: etcdserverpb.encodeAuthRoleDeleteRequest,
  RoleGrantPermission: etcdserverpb.encodeAuthRoleGrantPermissionRequest,
  RoleRevokePermission: etcdserverpb.encodeAuthRoleRevokePermissionRequest,
  UserAdd: etcdserverpb.encodeAuthUserAddRequest,
  UserDelete: etcdserverpb.encodeAuthUserDeleteRequest,
  UserChangePassword: etcdserverpb.encodeAuthUserChangePasswordRequest,
  UserGrantRole: etcdserverpb.encodeAuthUserGrantRoleRequest,
  UserRevokeRole: etcdserverpb.encodeAuthUserRevokeRoleRequest,
  AuthEnable: etcdserverpb.encodeAuthEnableRequest,
  AuthDisable: etcdserverpb.encodeAuthDisableRequest,
};

/** Errors that mean the desired state already holds, possibly because of an earlier attempt. */
const SETTLED = /already exists|not found|is not granted|not enabled/;

export class AuthOperator {
  /** The root credentials, which are used for all cluster administration. */
  readonly root: Credentials;
  readonly #administrator: Administrator;
  readonly #scheduler: Scheduler;
  readonly #passwords = new Map<string, string>();
  readonly #queue: { readonly method: Method; readonly request: Uint8Array }[] = [];
  #isBusy = false;
  #passwordsCount = 0;
  #isMeantOn = false;

  constructor(options: { administrator: Administrator; scheduler: Scheduler }) {
    this.#administrator = options.administrator;
    this.#scheduler = options.scheduler;
    this.root = this.#credentialsOf(ROOT, () => ROOT_PASSWORD);
  }

  static userOf(client: number): string {
    return `client-${client}`;
  }

  credentials(client: number): Credentials {
    const user = AuthOperator.userOf(client);
    return this.#credentialsOf(user, () => this.#passwords.get(user) ?? "");
  }

  #credentialsOf(user: string, password: () => string): Credentials {
    return new Credentials({ user, password, scheduler: this.#scheduler });
  }

  /** Creates the users and roles. Most clients start with full permissions. */
  begin(clientsCount: number, { isOnFromStart }: AuthPlan, random: SeededRandom): void {
    this.#do("UserAdd", { name: ROOT, password: ROOT_PASSWORD });
    this.#do("RoleAdd", { name: ROOT });
    this.#do("UserGrantRole", { user: ROOT, role: ROOT });
    for (const { name, permissions } of roles) {
      this.#do("RoleAdd", { name });
      for (const permission of permissions) this.#grant(name, permission);
    }
    for (let client = 0; client < clientsCount; client++) {
      const role = random.pick(["all", "all", "all", "root", random.pick(roles).name]);
      this.#addUser(AuthOperator.userOf(client), role);
    }
    if (isOnFromStart) this.#switch(true);
  }

  /** Creates a user that may access only some of the hot keys. */
  addGuest(client: number): void {
    this.#addUser(AuthOperator.userOf(client), "pieces");
  }

  /** Whether no request is queued or in flight. */
  get isIdle(): boolean {
    return this.#queue.length === 0 && !this.#isBusy;
  }

  /** Injects a fault of kind `auth`. */
  strike(random: SeededRandom): void {
    // Stop queuing requests if many earlier requests are still waiting for a response.
    if (this.#queue.length > 20) return;
    const users = [...this.#passwords.keys()];
    const name = random.pick(users);
    const role = random.pick(roles);
    const form = random.below(9);
    if (form <= 1) this.#do("UserGrantRole", { user: name, role: role.name });
    else if (form === 2) this.#do("UserRevokeRole", { name, role: role.name });
    else if (form === 3) {
      const { key, rangeEnd } = random.pick(role.permissions);
      const range = { key: latin1ToBytes(key), rangeEnd: latin1ToBytes(rangeEnd) };
      this.#do("RoleRevokePermission", { role: role.name, ...range });
    } else if (form === 4) {
      const type = random.pick([READ, WRITE, READWRITE]);
      this.#grant(role.name, { ...random.pick(role.permissions), type });
    } else if (form === 5) {
      const password = this.#newPassword(name);
      this.#do("UserChangePassword", { name, password });
    } else if (form === 6) {
      this.#do("UserDelete", { name });
      this.#addUser(name, random.pick(roles).name);
    } else this.#switch(!this.#isMeantOn);
  }

  #switch(isOn: boolean): void {
    this.#isMeantOn = isOn;
    this.#do(isOn ? "AuthEnable" : "AuthDisable", {});
  }

  #addUser(name: string, role: string): void {
    this.#do("UserAdd", { name, password: this.#newPassword(name) });
    this.#do("UserGrantRole", { user: name, role });
  }

  /**
   * Generates a new password for `name`. Logins fail and are retried until the cluster has applied
   * the password change.
   */
  #newPassword(name: string): string {
    const password = `${name}/${this.#passwordsCount++}`;
    this.#passwords.set(name, password);
    return password;
  }

  #grant(name: string, { type, key, rangeEnd }: Role["permissions"][number]): void {
    const range = { key: latin1ToBytes(key), rangeEnd: latin1ToBytes(rangeEnd) };
    this.#do("RoleGrantPermission", { name, perm: { permType: type, ...range } });
  }

  #do<M extends Method>(method: M, request: Parameters<(typeof encoders)[M]>[0]): void {
    const encode = encoders[method] as (request: object) => Uint8Array;
    this.#queue.push({ method, request: encode(request) });
    this.#work(1);
  }

  #work(attempt: number): void {
    const next = this.#queue[0];
    if (next === undefined || (this.#isBusy && attempt === 1)) return;
    this.#isBusy = true;
    this.#administrator.call(
      `/etcdserverpb.Auth/${next.method}`,
      next.request,
      (_response, error) => {
        if (error === null || SETTLED.test(error) || attempt === MAX_ATTEMPTS) {
          this.#queue.shift();
          this.#isBusy = false;
          this.#work(1);
        } else this.#scheduler.after(RETRY_MS, () => this.#work(attempt + 1));
      },
    );
  }
}
