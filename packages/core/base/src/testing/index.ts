/** Test helpers shared by all packages. Not for production use. */
export { boundToThisProcess } from "./bound-child.ts";
export { DatagramReceiver, type ReceivedDatagram } from "./datagram-receiver.ts";
export { IS_DRILL } from "./drills.ts";
export { FakeTime, settled } from "./fake-time.ts";
export { collectGarbage } from "./garbage.ts";
export { isGoRelease, skipWithoutGo34 } from "./go-program.ts";
export { ManualLoop } from "./manual-loop.ts";
export { type NameScript, NameServer } from "./name-server.ts";
export { freePorts } from "./ports.ts";
export { realClock, realTimers } from "./real-time.ts";
export { recordedCommands, recordedLines } from "./recordings.ts";
export { searchSeeds, seedSetting, testSeed, testSeeds } from "./seeds.ts";
export {
  repositoryRoot,
  sharedPath,
  skipWithoutShared,
} from "./shared-files.ts";
export { unservedAfterStorm } from "./storm.ts";
export { temporaryDirectory } from "./temporary-directory.ts";
export { drillLimitMs, HANG_LIMIT_MS } from "./time-limits.ts";
export { until } from "./until.ts";
