/** Creates the clients that a plan asks for, and starts and stops them together. */

import { latin1ToBytes, SeededRandom } from "@kvorum/base";
import { etcdserverpb } from "@kvorum/proto";
import { defaultWorkloadPrefix, WorkloadClient } from "@kvorum/testkit";
import { type ClientOptions, SimulatedClient } from "../cluster/client.ts";
import type { SimulatedCluster, SimulatedMember } from "../cluster/cluster.ts";
import { Contender, type Grant } from "../cluster/contender.ts";
import { leaseGuestWorkload } from "../cluster/lease-guest.ts";
import { LeaseHolder } from "../cluster/lease-holder.ts";
import { laggingMembers, readWorkload } from "../cluster/readers.ts";
import type { Network } from "../environment/network.ts";
import type { Scheduler } from "../environment/scheduler.ts";
import type { Trace } from "../environment/trace.ts";
import type { AuthOperator } from "./auth-operator.ts";
import type { Plan } from "./plan.ts";
import type { RunChecks } from "./run-checks.ts";

export const GUEST_CLIENT = 100;
const FIRST_CONTENDER = 200;
const MANY_WATCHES = 24;

interface RunClientsOptions {
  readonly plan: Plan;
  readonly scheduler: Scheduler;
  readonly trace: Trace;
  readonly network: Network;
  readonly cluster: SimulatedCluster;
  readonly auth: AuthOperator;
  readonly checks: RunChecks;
  /** Returns a new generator for each client. */
  readonly random: () => SeededRandom;
}

export class RunClients {
  readonly #options: RunClientsOptions;
  readonly #clients: SimulatedClient[] = [];
  readonly #contenders: Contender[] = [];
  readonly #leaseHolder: LeaseHolder;
  /** Members that clients may use. Null means all members, as in the fault phase. */
  usable: ReadonlySet<SimulatedMember> | null = null;

  constructor(options: RunClientsOptions) {
    this.#options = options;
    const { plan, cluster, checks, random } = options;
    for (let number = 0; number < plan.clientsCount; number++) {
      this.#clients.push(this.#client(number, random()));
    }
    this.#leaseHolder = new LeaseHolder({
      cluster,
      random: random(),
      ttlSeconds: plan.leaseTtlSeconds,
      pauseMs: plan.holderPauseMs ?? 0,
      acknowledged: (renewal) => checks.leaseDeadlines.acknowledged(renewal),
    });
    for (let count = 0; count < plan.readersCount; count++) {
      this.#clients.push(this.#reader(this.#clients.length, random()));
    }
    if (plan.hasLeaseGuest === true) this.#clients.push(this.#guest(random()));
    for (let count = 0; count < (plan.contendersCount ?? 0); count++) {
      this.#contenders.push(this.#contender(FIRST_CONTENDER + count, random()));
    }
  }

  get areQuiet(): boolean {
    return this.#clients.every(({ isQuiet }) => isQuiet);
  }

  start(): void {
    const { plan } = this.#options;
    for (const client of [...this.#clients, ...this.#contenders]) client.start();
    if (plan.hasManyWatches === true) this.#openManyWatches();
    // The holder has no credentials.
    if (plan.auth === null) this.#leaseHolder.start();
  }

  stop(): void {
    for (const client of [...this.#clients, ...this.#contenders]) client.stop();
    this.#leaseHolder.stop();
  }

  moveWatches(): void {
    for (const client of this.#clients) client.watches.move();
  }

  #contender(number: number, random: SeededRandom): Contender {
    const { cluster, checks } = this.#options;
    const granted = (grant: Grant): void => void checks.grants.push(grant);
    return new Contender({ number, random, granted, cluster, recorder: checks.recorder });
  }

  #openManyWatches(): void {
    for (let count = 0; count < MANY_WATCHES; count++) {
      this.#clients[0]!.watches.add({
        ...etcdserverpb.createWatchCreateRequest(),
        key: latin1ToBytes(`${defaultWorkloadPrefix}${count % 10}`),
        rangeEnd: latin1ToBytes(`${defaultWorkloadPrefix}${count % 10}~${count}`),
      });
    }
  }

  #guest(random: SeededRandom): SimulatedClient {
    return this.#client(GUEST_CLIENT, random, {
      workload: leaseGuestWorkload(GUEST_CLIENT, this.#options.cluster, random),
      credentials: this.#options.auth.credentials(GUEST_CLIENT),
      meanThinkMs: 40,
    });
  }

  #reader(number: number, random: SeededRandom): SimulatedClient {
    return this.#client(number, random, {
      workload: readWorkload(random),
      prefer: (members) => laggingMembers(members, this.#options.network),
      meanThinkMs: 15,
      timeoutsMs: [50, 300, 1000],
    });
  }

  #client(
    number: number,
    random: SeededRandom,
    overrides: Partial<ClientOptions> = {},
  ): SimulatedClient {
    const { plan, cluster, scheduler, trace, auth, checks } = this.#options;
    const { clientsCount, profiles, meanThinkMs, leaseTtlSeconds } = plan;
    return new SimulatedClient({
      number,
      random,
      meanThinkMs,
      timeoutsMs: [50, 300, 1000, 3000, 8000],
      cluster,
      scheduler,
      trace,
      recorder: checks.recorder,
      workload: new WorkloadClient({
        profile: profiles[number % profiles.length]!,
        random: new SeededRandom(random.nextUint32()),
        client: number,
        leaseTtlSeconds,
      }),
      // Readers share the users of the other clients.
      credentials: plan.auth === null ? null : auth.credentials(number % clientsCount),
      watchCredentials: plan.auth === null ? null : auth.root,
      mayUse: (member) => this.usable === null || this.usable.has(member),
      ...overrides,
    });
  }
}
