/** Declares metric families in a table, and creates their instruments from it. */

import type { MetricFamily } from "./exposition.ts";
import { Counter, Gauge, Histogram, Labelled } from "./instruments.ts";
import type { MetricsRegistry } from "./registry.ts";

export interface CounterSpec {
  readonly type: "counter";
  readonly name: string;
  readonly help: string;
  readonly labels: readonly string[];
}

export interface GaugeSpec {
  readonly type: "gauge";
  readonly name: string;
  readonly help: string;
  readonly labels: readonly string[];
}

export interface HistogramSpec {
  readonly type: "histogram";
  readonly name: string;
  readonly help: string;
  readonly labels: readonly string[];
  readonly bounds: readonly number[];
}

type FamilySpec = CounterSpec | GaugeSpec | HistogramSpec;

export type MetricTable = { readonly [key: string]: FamilySpec };

export function counter(name: string, help: string): CounterSpec & { readonly labels: readonly [] };
export function counter<const L extends readonly string[]>(
  name: string,
  help: string,
  ...labels: L
): CounterSpec & { readonly labels: L };
export function counter(name: string, help: string, ...labels: readonly string[]): CounterSpec {
  return { type: "counter", name, help, labels };
}

export function gauge(name: string, help: string): GaugeSpec & { readonly labels: readonly [] };
export function gauge<const L extends readonly string[]>(
  name: string,
  help: string,
  ...labels: L
): GaugeSpec & { readonly labels: L };
export function gauge(name: string, help: string, ...labels: readonly string[]): GaugeSpec {
  return { type: "gauge", name, help, labels };
}

export function histogram<const L extends readonly string[]>(
  name: string,
  help: string,
  bounds: readonly number[],
  ...labels: L
): HistogramSpec & { readonly labels: L } {
  return { type: "histogram", name, help, labels, bounds };
}

type Plain<S> = S extends { readonly type: "counter" }
  ? Counter
  : S extends { readonly type: "gauge" }
    ? Gauge
    : Histogram;

type Instrument<S> = S extends { readonly labels: readonly [] } ? Plain<S> : Labelled<Plain<S>>;

/** The instrument of each family, by its key in the table. */
export type Metrics<Table extends MetricTable> = {
  readonly [K in keyof Table]: Instrument<Table[K]>;
};

/** Creates every instrument of a table and adds it to the registry. */
export function createMetrics<Table extends MetricTable>(
  registry: MetricsRegistry,
  table: Table,
): Metrics<Table> {
  const metrics: { [key: string]: unknown } = {};
  for (const [key, spec] of Object.entries(table)) {
    const { family, instrument } = makeFamily(spec);
    registry.add(family);
    metrics[key] = instrument;
  }
  return metrics as Metrics<Table>;
}

function makeFamily(spec: FamilySpec): {
  readonly family: MetricFamily;
  readonly instrument: Counter | Gauge | Histogram | Labelled<Counter | Gauge | Histogram>;
} {
  const { name, help, type, labels } = spec;
  const create = (): Counter | Gauge | Histogram => {
    switch (spec.type) {
      case "counter":
        return new Counter();
      case "gauge":
        return new Gauge();
      case "histogram":
        return new Histogram(spec.bounds);
    }
  };
  if (labels.length === 0) {
    const instrument = create();
    const family: MetricFamily = {
      name,
      help,
      type,
      writeSeries: (output) => output.instrument(name, "", instrument),
    };
    return { family, instrument };
  }
  const labelled = new Labelled(labels, create);
  const family: MetricFamily = {
    name,
    help,
    type,
    labels,
    writeSeries: (output) => output.labelled(name, labelled as Labelled<Counter>),
  };
  return { family, instrument: labelled };
}
