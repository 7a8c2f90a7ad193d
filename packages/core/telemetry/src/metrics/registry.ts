/**
 * Holds a process's metric families and renders the metrics page. All listeners share one registry.
 */

import { assert } from "@kvorum/base";
import { ExpositionWriter, type MetricFamily } from "./exposition.ts";
import type { Counter, Gauge, Histogram } from "./instruments.ts";

/** The Content-Type of the metrics page. */
export const EXPOSITION_CONTENT_TYPE =
  "text/plain; version=0.0.4; charset=utf-8; escaping=underscores";

export interface Series {
  /** The labels as rendered on the metrics page, or an empty string if there are none. */
  readonly labels: string;
  readonly instrument: Counter | Gauge | Histogram;
}

class SeriesCollector extends ExpositionWriter {
  readonly series: Series[] = [];

  override instrument(_name: string, labels: string, instrument: Series["instrument"]): void {
    this.series.push({ labels, instrument });
  }
}

export class MetricsRegistry {
  readonly #families = new Map<string, MetricFamily>();
  #beforeScrape: (() => void)[] = [];

  add(family: MetricFamily): void {
    assert(!this.#families.has(family.name), `metric ${family.name} is declared twice`);
    this.#families.set(family.name, family);
  }

  /**
   * Registers a callback that runs before each scrape, so that several values can be read together.
   */
  onScrape(callback: () => void): void {
    this.#beforeScrape = [...this.#beforeScrape, callback];
  }

  /** Returns the families sorted by name. */
  families(): readonly MetricFamily[] {
    return [...this.#families.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  /** Returns the instruments of one family, without running the `onScrape` callbacks. */
  series(name: string): readonly Series[] {
    const collector = new SeriesCollector();
    this.#families.get(name)?.writeSeries(collector);
    return collector.series;
  }

  /** Renders all metrics in the Prometheus text format. */
  expose(): string {
    for (const callback of this.#beforeScrape) callback();
    const writer = new ExpositionWriter();
    for (const family of this.families()) writer.family(family);
    return writer.text;
  }
}
