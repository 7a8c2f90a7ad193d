/**
 * The grpc_server_* metric families. Each method has one record of plain counters. The code that
 * runs the calls looks up the record once and caches it. docs/spec/metrics.md 9.
 *
 * A call is counted as started just before its handler runs, and as handled exactly once, when it
 * finishes. Calls through the JSON gateway are counted too. Calls to unknown methods are not
 * counted.
 */

import {
  etcdserverpb,
  GrpcStatus,
  type MethodDescriptor,
  v3electionpb,
  v3lockpb,
} from "@kvorum/proto";
import { Histogram, type MetricsRegistry, renderLabels } from "@kvorum/telemetry";

const METHOD_LABELS = ["grpc_method", "grpc_service", "grpc_type"];

export type GrpcCallType = "unary" | "server_stream" | "client_stream" | "bidi_stream";

const codeNames: readonly string[] = Object.keys(GrpcStatus);
const HANDLING_BOUNDS: readonly number[] = [
  0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10,
];

export class GrpcMethodMetrics {
  readonly path: string;
  readonly type: GrpcCallType;
  /** Rendered labels of the method: name, service, type. */
  readonly labels: string;
  /** The service name, from which the grpc_service label is rendered. */
  readonly service: string;
  readonly method: string;
  /** Whether the series are exported at startup. Otherwise they appear after the first call. */
  readonly preset: boolean;
  started = 0;
  messagesReceived = 0;
  messagesSent = 0;
  /** Counts of finished calls, indexed by status code. */
  readonly handled: Float64Array = new Float64Array(codeNames.length);
  /** The latency histogram. Null unless --metrics=extensive is set. */
  readonly handlingSeconds: Histogram | null;

  constructor(options: {
    readonly path: string;
    readonly type: GrpcCallType;
    readonly preset: boolean;
    readonly extensive: boolean;
  }) {
    this.path = options.path;
    this.type = options.type;
    this.preset = options.preset;
    const slash = options.path.indexOf("/", 1);
    this.service = options.path.slice(1, slash);
    this.method = options.path.slice(slash + 1);
    this.labels = renderLabels(
      ["grpc_method", "grpc_service", "grpc_type"],
      [this.method, this.service, this.type],
    );
    this.handlingSeconds = options.extensive ? new Histogram(HANDLING_BOUNDS) : null;
  }

  /**
   * Records a finished call. Call it once per call. An out-of-range status is counted as Unknown.
   */
  finish(status: number, durationMs: number): void {
    const known = status >= 0 && status < this.handled.length ? status : GrpcStatus.Unknown;
    this.handled[known]!++;
    this.handlingSeconds?.observe(durationMs / 1000);
  }
}

const healthMethods: readonly (readonly [path: string, type: GrpcCallType])[] = [
  ["/grpc.health.v1.Health/Check", "unary"],
  ["/grpc.health.v1.Health/List", "unary"],
  ["/grpc.health.v1.Health/Watch", "server_stream"],
];

export class GrpcMetrics {
  readonly #methods = new Map<string, GrpcMethodMetrics>();

  /** @param options.extensive - also record latency histograms (--metrics=extensive). */
  constructor(registry: MetricsRegistry, options: { readonly extensive: boolean }) {
    const { extensive } = options;
    for (const { path, clientStreaming, serverStreaming } of etcdserverpb.methods) {
      this.#add(path, callType(clientStreaming, serverStreaming), true, extensive);
    }
    for (const [path, type] of healthMethods) this.#add(path, type, true, extensive);
    const lazily: readonly MethodDescriptor[] = [...v3lockpb.methods, ...v3electionpb.methods];
    for (const { path, clientStreaming, serverStreaming } of lazily) {
      this.#add(path, callType(clientStreaming, serverStreaming), false, extensive);
    }
    this.#register(registry, extensive);
  }

  /** Returns a method's counters, or undefined for an unknown path. */
  forPath(path: string): GrpcMethodMetrics | undefined {
    return this.#methods.get(path);
  }

  /**
   * Records only the duration of a call, without incrementing the call counters. Does nothing
   * unless --metrics=extensive is set.
   */
  observe(path: string, durationMs: number): void {
    this.#methods.get(path)?.handlingSeconds?.observe(durationMs / 1000);
  }

  #add(path: string, type: GrpcCallType, preset: boolean, extensive: boolean): void {
    this.#methods.set(path, new GrpcMethodMetrics({ path, type, preset, extensive }));
  }

  #register(registry: MetricsRegistry, extensive: boolean): void {
    // Sort series by method, then service, which is the alphabetical order of the label names.
    const methods = [...this.#methods.values()].sort((a, b) =>
      a.method === b.method ? (a.service < b.service ? -1 : 1) : a.method < b.method ? -1 : 1,
    );
    const shown = (): readonly GrpcMethodMetrics[] =>
      methods.filter((method) => method.preset || method.started > 0);
    const add = (
      name: string,
      help: string,
      value: (method: GrpcMethodMetrics) => number,
    ): void => {
      registry.add({
        name,
        help,
        type: "counter",
        labels: METHOD_LABELS,
        writeSeries(output) {
          for (const method of shown()) output.sample(name, method.labels, value(method));
        },
      });
    };
    add("grpc_server_started_total", "Calls started.", (method) => method.started);
    add("grpc_server_msg_received_total", "Messages received.", (one) => one.messagesReceived);
    add("grpc_server_msg_sent_total", "Messages sent.", (method) => method.messagesSent);
    const byName = codeNames
      .map((name, code) => ({ name, code }))
      .sort((a, b) => (a.name < b.name ? -1 : 1));
    registry.add({
      name: "grpc_server_handled_total",
      help: "Calls finished, by status.",
      labels: ["grpc_code", ...METHOD_LABELS],
      type: "counter",
      writeSeries(output) {
        const methodsNow = shown();
        for (const { name, code } of byName) {
          for (const method of methodsNow) {
            const labels = `grpc_code="${name}",${method.labels}`;
            output.sample("grpc_server_handled_total", labels, method.handled[code]!);
          }
        }
      },
    });
    if (!extensive) return;
    registry.add({
      name: "grpc_server_handling_seconds",
      help: "Duration of calls. Only with --metrics=extensive.",
      labels: METHOD_LABELS,
      type: "histogram",
      writeSeries(output) {
        for (const { labels, handlingSeconds } of shown()) {
          if (handlingSeconds === null) continue;
          output.instrument("grpc_server_handling_seconds", labels, handlingSeconds);
        }
      },
    });
  }
}

function callType(clientStreaming: boolean, serverStreaming: boolean): GrpcCallType {
  if (clientStreaming) return serverStreaming ? "bidi_stream" : "client_stream";
  return serverStreaming ? "server_stream" : "unary";
}
