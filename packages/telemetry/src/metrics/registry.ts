/**
 * Registry of a process's metric families, which renders the metrics page. All listeners share one
 * registry.
 */

import { assert } from "@kvorum/base";
import { ExpositionWriter, type MetricFamily } from "./exposition.ts";

/** The Content-Type of the metrics page. */
export const EXPOSITION_CONTENT_TYPE =
  "text/plain; version=0.0.4; charset=utf-8; escaping=underscores";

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

  /** Renders all metrics in the Prometheus text format. */
  expose(): string {
    for (const callback of this.#beforeScrape) callback();
    const writer = new ExpositionWriter();
    for (const family of this.families()) writer.family(family);
    return writer.text;
  }
}
