/** Exports peer transport events as `etcd_network_*` metrics. docs/spec/metrics.md 5. */

import type { PeerObserver } from "@kvorum/peer";
import { memberIdText } from "@kvorum/store";
import type { Labelled } from "@kvorum/telemetry";
import type { ServerMetrics } from "./families.ts";

/** @param localId - this member's ID, used as a label. */
export function peerMetrics(metrics: ServerMetrics, localId: bigint): PeerObserver {
  const local = memberIdText(localId);
  // These are updated for each peer on every event-loop iteration.
  const sentBytesTo = ofMember(metrics.peerSentBytes);
  const receivedBytesFrom = ofMember(metrics.peerReceivedBytes);
  return {
    activeChanged: (id, isActive) => {
      metrics.activePeers.child(local, memberIdText(id)).set(isActive ? 1 : 0);
      if (!isActive) metrics.disconnectedPeers.child(local, memberIdText(id)).increment();
    },
    sentBytes: (id, bytes) => sentBytesTo(id).add(bytes),
    receivedBytes: (id, bytes) => receivedBytesFrom(id).add(bytes),
    sendFailed: (id, count) => metrics.peerSentFailures.child(memberIdText(id)).add(count),
    receiveFailed: (from) => metrics.peerReceivedFailures.child(from).increment(),
    roundTrip: (id, seconds) => metrics.peerRoundTripTime.child(memberIdText(id)).observe(seconds),
    snapshotSendStarted: (id) => metrics.snapshotSendInflights.child(memberIdText(id)).add(1),
    snapshotSendEnded: (id, outcome, seconds) => {
      const name = memberIdText(id);
      metrics.snapshotSendInflights.child(name).add(-1);
      if (outcome === "success") {
        metrics.snapshotSendSuccesses.child(name).increment();
        metrics.snapshotSendDuration.child(name).observe(seconds);
      } else metrics.snapshotSendFailures.child(name).increment();
    },
    snapshotReceiveStarted: (from) => metrics.snapshotReceiveInflights.child(from).add(1),
    snapshotReceiveEnded: (from, outcome, seconds) => {
      const isCounted = metrics.snapshotReceiveInflights
        .children()
        .some(({ values }) => values[0] === from);
      if (isCounted) metrics.snapshotReceiveInflights.child(from).add(-1);
      if (outcome === "success") {
        metrics.snapshotReceiveSuccesses.child(from).increment();
        metrics.snapshotReceiveDuration.child(from).observe(seconds);
      } else metrics.snapshotReceiveFailures.child(from).increment();
    },
  };
}

/**
 * Returns a function that looks up the instrument for a member ID. Results are cached, so that each
 * ID is formatted only once.
 */
function ofMember<T>(family: Labelled<T>): (id: bigint) => T {
  const instruments = new Map<bigint, T>();
  return (id) => {
    let instrument = instruments.get(id);
    if (instrument === undefined) {
      instrument = family.child(memberIdText(id));
      instruments.set(id, instrument);
    }
    return instrument;
  };
}
