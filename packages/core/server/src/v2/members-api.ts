/** `/v2/members` and `/v2/machines`. docs/spec/v2-api.md 9. */

import { createHash } from "node:crypto";
import type { Timers } from "@kvorum/base";
import { RequestError, raftpb } from "@kvorum/proto";
import {
  checkAddMember,
  checkLastVoter,
  checkRemoveMember,
  deriveMemberId,
  encodeConfChangeContext,
  type Member,
  memberIdText,
  parseMemberId,
  parseMemberUrls,
  UrlError,
} from "@kvorum/store";
import type { GrpcMember } from "../calls/grpc-member.ts";
import type { BodyReading } from "../http/buffers/body-reading.ts";
import type { HttpExchange } from "../http/exchange.ts";
import { plainError } from "../http/plain-response.ts";
import type { Access } from "./access.ts";
import { JsonTypeError, recordOf, textsField } from "./json-fields.ts";
import { allowsMethod, respondJson, responseMessage } from "./plain.ts";

const METHODS = ["GET", "POST", "DELETE", "PUT"];
const JSON_TYPE = /^\s*application\/json\s*(;|$)/i;

export interface MembersApiOptions {
  readonly member: GrpcMember;
  readonly access: Access;
  readonly bodies: BodyReading;
  readonly timers: Timers;
}

type Change = Pick<raftpb.ConfChange, "type" | "nodeId" | "context">;

export class MembersApi {
  readonly #options: MembersApiOptions;

  constructor(options: MembersApiOptions) {
    this.#options = options;
  }

  /**
   * @param name - the part of the path after `/v2/members/`. Empty for a request for the member
   *   list.
   */
  handle(exchange: HttpExchange, name: string): void {
    if (!allowsMethod(exchange, METHODS)) return;
    const { access, member } = this.#options;
    exchange.setHeader("X-Etcd-Cluster-Id", memberIdText(member.clusterId));
    if (exchange.method === "GET") {
      this.#get(exchange, name);
      return;
    }
    access.checkRoot(exchange, (isRoot) => {
      if (!isRoot) responseMessage(exchange, 401, "Insufficient credentials");
      else if (exchange.method === "POST") {
        if (name === "") this.#withUrls(exchange, (urls) => this.#add(exchange, urls));
        else responseMessage(exchange, 404, "Not found");
      } else if (name === "") plainError(exchange, 405, "Method Not Allowed");
      else if (exchange.method === "DELETE") this.#remove(exchange, name);
      else this.#withUrls(exchange, (urls) => this.#update(exchange, name, urls));
    });
  }

  /** Responds with all members' client URLs. */
  handleMachines(exchange: HttpExchange): void {
    if (!allowsMethod(exchange, ["GET", "HEAD"])) return;
    const { list } = this.#options.member.store.members;
    const urls = list.flatMap(({ clientUrls }) => clientUrls).sort();
    exchange.setHeader("Content-Type", "text/plain; charset=utf-8");
    exchange.respond(200, urls.join(", "));
  }

  #get(exchange: HttpExchange, name: string): void {
    const { member } = this.#options;
    const { members } = member.store;
    if (name === "") {
      respondJson(exchange, 200, `{"members":[${members.list.map(memberJson).join(",")}]}\n`);
    } else if (name === "leader") {
      const leader = members.get(member.replica.status.leaderId);
      if (leader === undefined) responseMessage(exchange, 503, "During election");
      else respondJson(exchange, 200, `${memberJson(leader)}\n`);
    } else responseMessage(exchange, 404, "Not found");
  }

  #add(exchange: HttpExchange, peerUrls: readonly string[]): void {
    const { member } = this.#options;
    const isRejected =
      member.replica.membership.isStrict &&
      checkAddMember(member.replica.membership.view(), { isLearner: false }) !== null;
    const id = deriveMemberId({ peerUrls, addedUnixSeconds: member.wallMs / 1000 }, (bytes) =>
      createHash("sha1").update(bytes).digest(),
    );
    const added = { id, name: "", peerUrls, clientUrls: [], isLearner: false };
    const change = {
      type: raftpb.ConfChangeType.ConfChangeAddNode,
      nodeId: id,
      context: encodeConfChangeContext({ member: added, isPromote: false }),
    };
    // If the URLs conflict and the cluster is also unhealthy, report the URL conflict.
    const isTaken = member.store.members.list.some((other) =>
      other.peerUrls.some((url) => peerUrls.includes(url)),
    );
    if (isRejected && !isTaken) responseMessage(exchange, 500, "Internal Server Error");
    else
      this.#propose(exchange, change, () => respondJson(exchange, 201, `${memberJson(added)}\n`));
  }

  #update(exchange: HttpExchange, name: string, peerUrls: readonly string[]): void {
    const { members } = this.#options.member.store;
    const id = parseMemberId(name);
    if (id !== undefined && members.isRemoved(id)) {
      responseMessage(exchange, 500, "Internal Server Error");
      return;
    }
    const known = id === undefined ? undefined : members.get(id);
    if (known === undefined) {
      responseMessage(exchange, 404, `No such member: ${name}`);
      return;
    }
    const updated = { ...known, peerUrls, name: "", clientUrls: [] };
    const change = {
      type: raftpb.ConfChangeType.ConfChangeUpdateNode,
      nodeId: known.id,
      context: encodeConfChangeContext({ member: updated, isPromote: false }),
    };
    this.#propose(exchange, change, () => exchange.respond(204, ""));
  }

  #remove(exchange: HttpExchange, name: string): void {
    const { member } = this.#options;
    const { members } = member.store;
    const id = parseMemberId(name);
    if (id !== undefined && members.isRemoved(id)) {
      responseMessage(exchange, 410, `Member permanently removed: ${name}`);
    } else if (id === undefined || members.get(id) === undefined) {
      responseMessage(exchange, 404, `No such member: ${name}`);
    } else if (
      (member.replica.membership.isStrict
        ? checkRemoveMember(member.replica.membership.view(), id)
        : checkLastVoter(members.list, id)) !== null
    ) {
      responseMessage(exchange, 500, "Internal Server Error");
    } else {
      const change = {
        type: raftpb.ConfChangeType.ConfChangeRemoveNode,
        nodeId: id,
        context: null,
      };
      this.#propose(exchange, change, () => exchange.respond(204, ""));
    }
  }

  #propose(exchange: HttpExchange, change: Change, done: () => void): void {
    const { member, timers } = this.#options;
    const timeout = timers.after(member.replica.requestTimeoutMs, () => {
      giveUp();
      responseMessage(exchange, 500, "Internal Server Error");
    });
    const giveUp = member.replica.membership.propose(change, (error) => {
      timeout.cancel();
      if (error === null) done();
      else if (!(error instanceof RequestError)) throw error;
      else if (error.code === "PeerURLExist") {
        responseMessage(exchange, 409, "membership: peerURL exists");
      } else if (error.code === "MemberExist") {
        responseMessage(exchange, 409, "membership: ID exists");
      } else responseMessage(exchange, 500, "Internal Server Error");
    });
    exchange.onGone(() => {
      timeout.cancel();
      giveUp();
    });
    if (!member.replica.leadership.hasLeader) exchange.respondsAfterHalfClose = false;
  }

  #withUrls(exchange: HttpExchange, run: (urls: readonly string[]) => void): void {
    const type = exchange.header("content-type") ?? "";
    if (!JSON_TYPE.test(type)) {
      responseMessage(exchange, 415, `Bad Content-Type ${type}, accept application/json`);
      return;
    }
    this.#options.bodies.read(exchange, (body) => {
      let urls: readonly string[];
      try {
        urls = peerUrlsOf(JSON.parse(body?.toString("utf8") ?? ""));
      } catch (error) {
        const isBadRequest =
          error instanceof SyntaxError ||
          error instanceof JsonTypeError ||
          error instanceof UrlError;
        if (!isBadRequest) throw error;
        responseMessage(exchange, 400, error.message);
        return;
      }
      run(urls);
    });
  }
}

/** @throws UrlError, JsonTypeError. */
function peerUrlsOf(body: unknown): readonly string[] {
  return parseMemberUrls(textsField(recordOf(body, "the body"), "peerURLs") ?? []);
}

function memberJson({ id, name, peerUrls, clientUrls }: Member): string {
  return JSON.stringify({
    id: memberIdText(id),
    name,
    peerURLs: peerUrls,
    clientURLs: clientUrls,
  });
}
