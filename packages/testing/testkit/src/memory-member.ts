/** A member's services and store without a log, disk or sockets, for tests of its clients. */
export { RecordedCall, ServedMemberAlone } from "@kvorum/server/served-member-alone";
