/** `import { startEtcd } from "kvorum/testing"`: a real etcd in the test's own process. */

export { startEtcd, type TestEtcd, type TestEtcdOptions } from "./test-etcd.ts";
export { type EtcdForTests, etcdForTests, type TestHooks } from "./test-hooks.ts";
export type { TestMember } from "./test-member.ts";
