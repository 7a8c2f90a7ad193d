/** `/v1/session/`. With auth, a session is visible only to the user who created it, and to root. */

import { randomUUID } from "node:crypto";
import { INDEX_FLOOR_KEY, isAgentRecord } from "@kvorum/catalog";
import { linearize, Problem, parseJsonBody } from "@kvorum/feature-kit";
import { localClient } from "@kvorum/feature-kit/local-client";
import type { Etcd } from "@kvorum/library";
import { ViewFollower } from "@kvorum/library/catalog";
import type { ExtensionHost } from "@kvorum/server/extension";
import { kv, lease as leases } from "@kvorum/transport";
import { catchUp } from "../../member/api/visible-catalog.ts";
import { httpError } from "../errors.ts";
import { type BlockingQueries, untilNotified } from "../http/blocking.ts";
import { type ConsulRequest, jsonReply, type Reply, type Route } from "../http/route.ts";
import { replyBodyOf, type SharedBody, shareBody } from "../http/shared-body.ts";
import { KvAccess, preauthorized } from "../kv/access.ts";
import { Snapshot } from "../kv/snapshot.ts";
import { MAX_AGENT_BODY_BYTES, MAX_SESSIONS, SESSION_TTL_FACTOR } from "../limits.ts";
import { joinJson } from "../model/json.ts";
import { lookUpNode } from "../model/name-lookup.ts";
import { SESSIONS_PREFIX, sessionKey } from "../sessions/keys.ts";
import {
  checkIdsOf,
  parseSession,
  SERF_CHECK,
  type Session,
  type StoredSession,
  sessionJson,
  storedSession,
} from "../sessions/session.ts";
import { NodeChecks } from "../sessions/session-checks.ts";
import { SessionReaper } from "../sessions/session-reaper.ts";
import { byId, SessionTable } from "../sessions/session-table.ts";
import type { CatalogReader } from "./catalog-reader.ts";

export class SessionRoutes {
  readonly table = new SessionTable();
  readonly #reader: CatalogReader;
  readonly #blocking: BlockingQueries;
  readonly #etcd: Etcd;
  readonly #follower: ViewFollower<SessionTable>;
  readonly #reaper: SessionReaper;

  /** Starts the background tasks, so call it from the extension's `start`. */
  constructor(host: ExtensionHost, reader: CatalogReader, blocking: BlockingQueries) {
    this.#reader = reader;
    this.#blocking = blocking;
    this.#etcd = localClient(host, "system");
    const options = {
      prefixes: [SESSIONS_PREFIX, INDEX_FLOOR_KEY],
      serializable: true,
      inOrder: true,
    };
    this.#follower = new ViewFollower<SessionTable>(this.#etcd, this.table, options);
    this.#reaper = new SessionReaper(host, this.table, reader.follower);
    host.run("follow the sessions", () => this.#follower.run(host.stopping));
    host.run("release the locks of invalid sessions", () => this.#reaper.run());
  }

  get routes(): Route[] {
    const { table } = this;
    const read = (
      path: string,
      select: (request: ConsulRequest) => readonly StoredSession[],
    ): Route => ({
      method: "GET",
      path: `session/${path}`,
      handle: (request) => this.#list(request, () => select(request)),
    });
    return [
      {
        method: "PUT",
        path: "session/create",
        maxBodyBytes: MAX_AGENT_BODY_BYTES,
        handle: (request) => this.#create(request),
      },
      { method: "PUT", path: "session/destroy/", handle: (request) => this.#destroy(request) },
      { method: "PUT", path: "session/renew/", handle: (request) => this.#renew(request) },
      read("list", () => table.sorted()),
      read("node/", (request) => {
        const name = targetOf(request, "node name");
        const exact = table.ofNode(name);
        return exact.size > 0
          ? [...exact].sort(byId)
          : lookUpNode(request, name, table.sorted(), ({ node }) => node);
      }),
      read("info/", (request) => [table.get(targetOf(request, "session")) ?? []].flat()),
    ];
  }

  async #create(request: ConsulRequest): Promise<Reply> {
    const { body, calls } = request;
    const access = await KvAccess.of(calls);
    if (!access.mayHaveSessions) throw new Problem("PermissionDenied");
    const parsed = parseSession(body.length === 0 ? {} : parseJsonBody(body), request.node);
    const session = await this.#bindToNode(request, {
      ...parsed.session,
      owner: access.user,
      needsAgent: false,
    });
    const owned = access.user === "" ? 0 : this.table.ofOwner(access.user).size;
    if (this.table.size >= MAX_SESSIONS || owned >= MAX_SESSIONS / 2)
      throw httpError(429, "Too many sessions; destroy unused ones, or give them a TTL");
    const ID = randomUUID();
    const key = sessionKey(ID);
    const sender = preauthorized(calls);
    const TTL = Math.ceil((parsed.ttlMs * SESSION_TTL_FACTOR) / 1000);
    const lease = TTL === 0 ? 0n : (await sender.call(leases.grant, { TTL })).ID;
    await sender.call(kv.put, { key, value: Buffer.from(JSON.stringify(session)), lease });
    return jsonReply({ ID });
  }

  /** Verifies that the session's node and checks exist, as far as the caller may see them. */
  async #bindToNode(request: ConsulRequest, given: Session): Promise<Session> {
    const catalog = await this.#reader.open(request, false);
    const { node } = given;
    const isLocal = node === request.node;
    const record = catalog.view.nodeFacts(node).node;
    const instances = catalog.view.node(node)?.instances ?? [];
    const isKnown =
      catalog.nodeFacts(node).node !== null || instances.some((one) => catalog.instance(one));
    if (!isLocal && !isKnown) throw httpError(500, "Missing node registration");
    const usesSerf = checkIdsOf(given).includes(SERF_CHECK);
    if (usesSerf && !isLocal && record?.external !== undefined)
      throw httpError(500, `Missing check '${SERF_CHECK}' registration`);
    const hasAgent = isAgentRecord(record) || (!isLocal && record?.hasFailed === true);
    const needsAgent = usesSerf && (hasAgent || (isLocal && request.isFromAgent));
    const session = { ...given, needsAgent };
    const problem = new NodeChecks(catalog, node).problemOf(session);
    if (problem !== null) throw httpError(500, problem);
    return session;
  }

  async #destroy(request: ConsulRequest): Promise<Reply> {
    const session = await this.#find(request);
    if (session !== null)
      await request.audited("write", sessionKey(session.id), () =>
        this.#reaper.destroy(session.id, request.calls.caller.sender),
      );
    return jsonReply(true);
  }

  async #renew(request: ConsulRequest): Promise<Reply> {
    const session = await this.#find(request);
    const { signal } = request.calls;
    if (
      session !== null &&
      (session.lease === null || (await this.#etcd.renewLease(session.lease, { signal })))
    )
      return { status: 200, body: `[${jsonOf(session)}]` };
    throw httpError(404, `Session id '${request.target.toString()}' not found`);
  }

  /** @throws Problem if the session belongs to another user. */
  async #find(request: ConsulRequest): Promise<StoredSession | null> {
    const id = targetOf(request, "session");
    const access = await KvAccess.of(request.calls);
    if (!access.mayHaveSessions) throw new Problem("PermissionDenied");
    await linearize(request.calls);
    const stored = new Snapshot(request.calls).read(sessionKey(id));
    if (stored === null) return null;
    // The table may be behind the store.
    const known = this.table.get(id);
    const session =
      known?.revision === stored.modRevision
        ? known
        : storedSession(id, stored.value, {
            revision: stored.modRevision,
            lease: stored.lease || null,
          });
    if (session !== null && !access.owns(session)) throw new Problem("PermissionDenied");
    return session;
  }

  /** @param select - returns the sessions sorted by ID. */
  async #list(request: ConsulRequest, select: () => readonly StoredSession[]): Promise<Reply> {
    const { budget, calls, query } = request;
    const { table } = this;
    const { access, index } = await this.#blocking.run(request, {
      read: async () => {
        await catchUp(this.#follower, calls, { stale: query.isStale });
        // Neither the permissions nor the sessions may be older than the index.
        return { index: table.revision, access: await KvAccess.of(calls) };
      },
      changed: (state, signal) =>
        untilNotified(
          (check) => table.subscribe(check),
          signal,
          () => table.revision > state.index,
        ),
    });
    const sessions = select();
    const render = async (): Promise<SharedBody> => {
      const job = joinJson(sessions, (session) => (access.owns(session) ? [jsonOf(session)] : []));
      return shareBody(`[${await budget.withPageSlot(() => calls.host.runSliced(job))}]`);
    };
    const isWhole = access.isUnrestricted && sessions.length === table.size;
    const body = (isWhole && wholeLists.get(sessions)) || (await render());
    if (isWhole) wholeLists.set(sessions, body);
    return { status: 200, body: replyBodyOf(body, query), index };
  }
}

/** A change of any session replaces the table's sorted array. */
const wholeLists = new WeakMap<readonly StoredSession[], SharedBody>();

/** A change of a session replaces its object. */
const sessionTexts = new WeakMap<StoredSession, string>();

function jsonOf(session: StoredSession): string {
  return sessionTexts.getOrInsertComputed(session, () => JSON.stringify(sessionJson(session)));
}

function targetOf({ target }: ConsulRequest, subject: string): string {
  if (target.length === 0) throw httpError(400, `Missing ${subject}`);
  return target.toString();
}
