/**
 * Another process can take a free port before the caller binds it. The member then reports the bind
 * failure, and MemberProcess retries with new ports.
 */
export { freePorts } from "@kvorum/base/system";
