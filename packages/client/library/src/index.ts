/** `import { Etcd } from "kvorum"`: the public API of the client library. */

export {
  ClientError,
  type ClientErrorCode,
  type ConnectionChange,
  ConnectionError,
  EndpointError,
  type FailedAttempt,
} from "@kvorum/transport";
export type { Access, Accounts, Permission } from "./accounts.ts";
export type { AtomicView } from "./atomic-work.ts";
export type { Cluster, MemberInfo } from "./cluster.ts";
export { type Codec, type JsonOptions, ValueError } from "./codecs.ts";
export { ConditionFailedError } from "./condition-failed.ts";
export type { Entry } from "./entry.ts";
export { Etcd } from "./etcd.ts";
export type { JsonValidator, StandardSchema } from "./json-validation.ts";
export type { Key, KeyRange } from "./keys.ts";
export { type Lease, LeaseLostError } from "./lease.ts";
export type { LeaseInfo, LeaseInfoOptions } from "./lease-info.ts";
export type { Alarm, Maintenance, MemberStatus } from "./maintenance.ts";
export type {
  CallEnd,
  CallOptions,
  EtcdOptions,
  EtcdTls,
  OnCall,
  WaitOptions,
} from "./options.ts";
export type { RawApi, RawOptions, RawRequest, RawStream } from "./raw.ts";
export { Barrier, Notice, type Participation, Rendezvous } from "./recipes/barriers.ts";
export { Counter } from "./recipes/counter.ts";
export { Election, type Leadership } from "./recipes/election.ts";
export type { HoldOptions, LockHandle } from "./recipes/holding.ts";
export { type LiveChange, LiveMap, type LiveOptions } from "./recipes/live-map.ts";
export { LiveValue } from "./recipes/live-value.ts";
export { Mutex } from "./recipes/mutex.ts";
export {
  type AckOptions,
  type DeadLetter,
  type NackOptions,
  type PushOptions,
  Queue,
  type QueueItem,
} from "./recipes/queue.ts";
export type { QueueCounts } from "./recipes/queue-counts.ts";
export type { QueueOptions } from "./recipes/queue-retries.ts";
export { ReadWriteLock } from "./recipes/read-write-lock.ts";
export type { ReceiptOptions } from "./recipes/receipts.ts";
export { Schedule } from "./recipes/schedule.ts";
export { Semaphore } from "./recipes/semaphore.ts";
export type { ServiceCheck } from "./recipes/service-checks.ts";
export {
  type Registration,
  type ServiceInstance,
  ServiceRegistry,
} from "./recipes/service-registry.ts";
export { Topic } from "./recipes/topic.ts";
export type { Listing, ListOptions, PutOptions, ReadOptions, Store, Written } from "./store.ts";
export type {
  Condition,
  LeaseReference,
  Operation,
  OutcomeOf,
  ResultOf,
  TransactionSpec,
} from "./transaction.ts";
export {
  type Change,
  CompactedError,
  type DeleteChange,
  type PutChange,
  type RevisionChanges,
  type Watch,
  type WatchOptions,
  WatchRefusedError,
} from "./watch.ts";
