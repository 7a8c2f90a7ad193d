/**
 * The Cluster service: lists and changes the membership. Each change is checked against the quorum
 * before it is proposed, and its outcome is determined at apply time. The response contains the
 * full member list after the change. docs/spec/api.md 6.
 */

import { createHash } from "node:crypto";
import type { GrpcRoutes, UnaryCall } from "@kvorum/http2";
import { etcdserverpb, RequestError, raftpb } from "@kvorum/proto";
import {
  checkAddMember,
  checkLastVoter,
  checkRemoveMember,
  deriveMemberId,
  encodeConfChangeContext,
  parseMemberUrls,
  UrlError,
} from "@kvorum/store";
import { promotionCredentials } from "../auth/promotion-credentials.ts";
import type { GrpcMember } from "../calls/grpc-member.ts";
import { failCall, GatedRoutes, orFail } from "../calls/unary.ts";
import type { AuthServiceOptions } from "./auth.ts";

const service = "/etcdserverpb.Cluster";

const { ConfChangeAddNode, ConfChangeAddLearnerNode, ConfChangeRemoveNode, ConfChangeUpdateNode } =
  raftpb.ConfChangeType;

type Change = Pick<raftpb.ConfChange, "type" | "nodeId" | "context">;

export function registerCluster(
  routes: GrpcRoutes,
  member: GrpcMember,
  { tokenPrefix }: Pick<AuthServiceOptions, "tokenPrefix">,
): void {
  const gated = new GatedRoutes(routes, member, service);
  /** Cluster responses carry no revision. */
  const header = (): Uint8Array => member.headers.field(0, member.store.appliedTerm);
  const list = (): etcdserverpb.Member[] => [...member.replica.membership.list()];

  /**
   * Proposes a change and responds once it is applied. There is no timeout, but the caller can
   * cancel the wait.
   */
  const propose = (change: Change, call: UnaryCall, respond: () => Uint8Array): void => {
    const abort = member.replica.membership.propose(change, (error) => {
      if (error === null) call.respondJoined(header(), respond());
      else failCall(member, call, error);
    });
    call.onCancel(abort);
    if (!member.replica.leadership.hasLeader) call.markDeferred?.();
  };

  gated.unary("MemberAdd", etcdserverpb.decodeMemberAddRequest, (request, call) => {
    const { isLearner } = request;
    const peerUrls = checkedUrls(request.peerURLs);
    member.callers.admin(call);
    if (member.replica.membership.isStrict) {
      reject(checkAddMember(member.replica.membership.view(), { isLearner }));
    }
    const id = deriveMemberId({ peerUrls, addedUnixSeconds: member.wallMs / 1000 }, (bytes) =>
      createHash("sha1").update(bytes).digest(),
    );
    const added = { id, name: "", peerUrls, clientUrls: [], isLearner };
    const change = {
      type: isLearner ? ConfChangeAddLearnerNode : ConfChangeAddNode,
      nodeId: id,
      context: encodeConfChangeContext({ member: added, isPromote: false }),
    };
    propose(change, call, () =>
      etcdserverpb.encodeMemberAddResponse({
        member: { ID: id, peerURLs: peerUrls, isLearner },
        members: list(),
      }),
    );
  });

  gated.unary("MemberRemove", etcdserverpb.decodeMemberRemoveRequest, (request, call) => {
    member.callers.admin(call);
    reject(
      member.replica.membership.isStrict
        ? checkRemoveMember(member.replica.membership.view(), request.ID)
        : checkLastVoter(member.store.members.list, request.ID),
    );
    const change = { type: ConfChangeRemoveNode, nodeId: request.ID, context: null };
    propose(change, call, () => etcdserverpb.encodeMemberRemoveResponse({ members: list() }));
  });

  gated.unary("MemberUpdate", etcdserverpb.decodeMemberUpdateRequest, (request, call) => {
    member.callers.admin(call);
    const updated = {
      id: request.ID,
      name: "",
      peerUrls: request.peerURLs,
      clientUrls: [],
      isLearner: member.store.members.get(request.ID)?.isLearner ?? false,
    };
    const change = {
      type: ConfChangeUpdateNode,
      nodeId: request.ID,
      context: encodeConfChangeContext({ member: updated, isPromote: false }),
    };
    propose(change, call, () => etcdserverpb.encodeMemberUpdateResponse({ members: list() }));
  });

  gated.unary("MemberPromote", etcdserverpb.decodeMemberPromoteRequest, (request, call) => {
    member.callers.admin(call);
    member.replica
      .promote(request.ID, promotionCredentials(member, call, tokenPrefix))
      .then((members) =>
        call.respondJoined(
          header(),
          etcdserverpb.encodeMemberPromoteResponse({ members: [...members] }),
        ),
      )
      .catch((error: unknown) => failCall(member, call, error));
  });

  gated.unary("MemberList", etcdserverpb.decodeMemberListRequest, (request, call) => {
    member.callers.known(call);
    const respond = (): void =>
      call.respondJoined(header(), etcdserverpb.encodeMemberListResponse({ members: list() }));
    if (!request.linearizable || member.replica.reads.canReadNow) {
      respond();
      return;
    }
    member.afterReadIndex(orFail(member, call, respond), call);
  });
}

function reject(error: RequestError | null): void {
  if (error !== null) throw error;
}

function checkedUrls(urls: readonly string[]): string[] {
  try {
    return [...parseMemberUrls(urls)];
  } catch (error) {
    if (error instanceof UrlError) throw new RequestError("MemberBadURLs");
    throw error;
  }
}
