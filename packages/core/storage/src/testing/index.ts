/** Fake disks for tests and the simulator. Not for production use. */
export { checkedContent, withChecksum } from "../backend/stored-value.ts";
export { checkPowerLosses } from "./power-losses.ts";
export { RecordingFileSystem } from "./recording-file-system.ts";
export {
  type DiskOperation,
  type FaultHook,
  type InjectedFault,
  type RecordedChange,
  SimulatedDisk,
  type SimulatedDiskOptions,
  SimulatedFileSystem,
  type UnsyncedChange,
} from "./simulated-file-system.ts";
export { WindowsFileSystem } from "./windows-file-system.ts";
