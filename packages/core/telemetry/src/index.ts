/** Logging, metrics and service manager notifications, for use by all packages. */

export { type Koffi, loadKoffi } from "./koffi.ts";
export type { LogFields, LogFormat } from "./logging/fields.ts";
export { Logger, type LogLevel, parseLogLevel } from "./logging/logger.ts";
export { isFileOutput, LogOutputError, openLogOutputs } from "./logging/outputs.ts";
export { RotatingFile, type RotationSettings } from "./logging/rotating-file.ts";
export { DescriptorSink, type LogSink } from "./logging/sinks.ts";
export { goErrorText } from "./logging/system-error.ts";
export {
  formatGoFloat,
  type MetricFamily,
  type MetricType,
  renderLabels,
} from "./metrics/exposition.ts";
export { Counter, Gauge, Histogram, Labelled } from "./metrics/instruments.ts";
export { type HoldCause, LoopHolds } from "./metrics/loop-holds.ts";
export {
  type CounterSpec,
  counter,
  createMetrics,
  type GaugeSpec,
  gauge,
  type HistogramSpec,
  histogram,
  type Metrics,
  type MetricTable,
} from "./metrics/metric-table.ts";
export { EXPOSITION_CONTENT_TYPE, MetricsRegistry } from "./metrics/registry.ts";
export { startTimer, timedJob } from "./metrics/timing.ts";
export { ServiceManager, type ServiceManagerPorts } from "./supervision/service-manager.ts";
