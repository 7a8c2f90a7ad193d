/** The real `GrpcMember` and its services on a `ReplicaAlone`, for service tests. */

import type { Timers } from "@kvorum/base";
import { FakeTime } from "@kvorum/base/testing";
import type {
  BidiStreamHandler,
  GrpcRoutes,
  ServerStreamHandler,
  UnaryHandler,
} from "@kvorum/http2";
import type { Member } from "@kvorum/member";
import type { ApplyOutcome, Caller } from "@kvorum/store";
import { type PasswordAlgorithm, Passwords } from "../auth/passwords.ts";
import type { TokenAuthority } from "../auth/signed-tokens.ts";
import { GrpcMember, type MemberEnvironment, type MemberSettings } from "../calls/grpc-member.ts";
import { createServices, type Services } from "../services/index.ts";
import { type CallerSide, type CallRecord, RecordedCall } from "./recorded-call.ts";
import { ReplicaAlone } from "./replica-alone.ts";

export { type CallerSide, type CallRecord, RecordedCall };

/** A fake for bcrypt that returns the plaintext password wrapped in `hash(...)`. */
const plainPasswords: PasswordAlgorithm = {
  hash: async (password) => `hash(${password})`,
  verify: async (password, hash) => hash === `hash(${password})`,
};

const idleTimers = { after: () => ({ cancel: () => {} }), soon: () => ({ cancel: () => {} }) };

export class ServedMemberAlone extends GrpcMember {
  /** The same object as `replica`. */
  readonly fake: ReplicaAlone;
  readonly routes: GrpcRoutes;
  readonly services: Services;
  /** The logged errors. Each item is the log message followed by the error. */
  readonly loggedErrors: string[];

  constructor(
    options: {
      trustsCertificates?: boolean;
      tokens?: TokenAuthority;
      passwords?: Passwords;
      timers?: Timers;
      rechecksWatches?: boolean;
    } = {},
  ) {
    const fake = new ReplicaAlone();
    const loggedErrors: string[] = [];
    const settings: Partial<MemberSettings> = {
      ...fake.settings,
      redirectWhenIsolated: false,
      trustsClientCertificates: options.trustsCertificates ?? false,
    };
    const environment = {
      clock: { monotonicMs: () => fake.nowMs, wallMs: () => 0 },
      timers: options.timers ?? idleTimers,
      random: { below: () => 0 },
      metrics: fake.metrics,
      tokens: options.tokens ?? null,
      logger: {
        info() {},
        warn() {},
        error(message: string, fields?: { error?: unknown }) {
          loggedErrors.push(`${message}: ${String(fields?.error)}`);
        },
      },
    };
    super(
      fake as unknown as Member,
      settings as MemberSettings,
      environment as unknown as MemberEnvironment,
    );
    this.fake = fake;
    this.loggedErrors = loggedErrors;
    let tokens = 0;
    this.services = createServices(this, {
      timers: options.timers ?? idleTimers,
      rechecksWatches: options.rechecksWatches ?? true,
      electionTimeoutMs: 1000,
      progressNotifyIntervalMs: 1000,
      jitter: () => 0,
      passwords: options.passwords ?? createPlainPasswords(),
      tokens: options.tokens ?? null,
      tokenPrefix: () => `token${String.fromCharCode(97 + (tokens++ % 26))}`,
      runSliced: (job, done, failed) => {
        try {
          for (let step = job.next(); ; step = job.next()) {
            if (step.done !== true) continue;
            done(step.value);
            break;
          }
        } catch (error) {
          failed(error);
        }
        return () => {};
      },
    });
    this.routes = this.services.routes;
  }

  /** Applies a request as the next entry of the log. */
  apply(field: number, request: Uint8Array, caller: Caller | null): ApplyOutcome {
    return this.fake.apply(field, request, caller);
  }

  /**
   * Calls a method and waits for its response, or for the first message of a stream. The status of
   * the result is null if the call gets no response.
   */
  async call(path: string, request: Uint8Array, caller: CallerSide = {}): Promise<CallRecord> {
    const route = this.routes.find(path);
    if (route === undefined) throw new Error(`no method ${path}`);
    const call = new RecordedCall(path, caller);
    if (route.unaryHandler !== null) (route.unaryHandler as UnaryHandler)(request, call);
    else if (route.serverStreamHandler !== null) {
      (route.serverStreamHandler as ServerStreamHandler)(request, call);
    } else {
      (route.bidiStreamHandler as BidiStreamHandler)(call);
      call.deliver(request);
    }
    // Password checks, followers and locks respond asynchronously, after several microtasks.
    for (let turn = 0; call.isSilent && turn < 200; turn++) await Promise.resolve();
    return call;
  }
}

/** Passwords that are checked within a few microtasks, however busy the host is. */
export function createPlainPasswords(): Passwords {
  const soon = (callback: () => void) => {
    queueMicrotask(callback);
    return { cancel: () => {} };
  };
  return new Passwords(plainPasswords, { clock: new FakeTime(), timers: { ...idleTimers, soon } });
}
