/**
 * Evaluates the shipped alert rules, unmodified, on the metrics of real members.
 *
 * A rule can take hours to fire, so `promtool` runs it in simulated time: first on a scrape of the
 * healthy members, where it must be silent, and then on a scrape after the fault, where it must fire.
 */

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { repositoryRoot, TemporaryDirectory, until } from "@kvorum/testkit";
import { parse } from "yaml";
import { runProgram } from "../tls/run-program.ts";
import { metricsIn, nameOf, type Samples, scrape } from "./scrape.ts";

interface Rule {
  readonly alert: string;
  readonly expr: string;
}

export const MONITORING_FOLDER: string = join(repositoryRoot, "deploy/monitoring");

export const RULES: readonly Rule[] = parse(
  readFileSync(join(MONITORING_FOLDER, "alerts.yml"), "utf8"),
).groups.flatMap((group: { rules: Rule[] }) => group.rules);

/** The alerts that have fired, and the metrics that have changed, in this process. */
export const seen = { alerts: new Set<string>(), metrics: new Set<string>() };

const HEALTHY_MINUTES = 20;

export interface Fault {
  /**
   * Whether the fault recurs every minute, so that counters and lags keep growing. By default, it
   * happens once and its gauges stay as they are.
   */
  readonly recurs?: boolean;
  /** The simulated time within which the alert must fire. */
  readonly minutes?: number;
  /** Runs before each scrape. */
  readonly provoke?: () => Promise<unknown>;
}

export class AlertProbe {
  readonly #urls: readonly string[];
  readonly #healthy: readonly Samples[];
  readonly #startSeconds = Date.now() / 1000;

  private constructor(urls: readonly string[], healthy: readonly Samples[]) {
    this.#urls = urls;
    this.#healthy = healthy;
  }

  /** Scrapes members that are healthy now. */
  static async start(...urls: string[]): Promise<AlertProbe> {
    return new AlertProbe(urls, await Promise.all(urls.map(scrape)));
  }

  /** Scrapes until the alert fires. */
  async fires(alert: string, fault: Fault = {}): Promise<void> {
    const rule = RULES.find((one) => one.alert === alert);
    assert.ok(rule, `there is no alert ${alert}`);
    let [lastInput, lastFailure] = ["", ""];
    const hasFired = async (): Promise<boolean> => {
      await fault.provoke?.();
      const input = JSON.stringify(this.#testOf(rule, await this.#scrape(), fault));
      if (input === lastInput) return false;
      lastInput = input;
      lastFailure = await runRuleTest(rule, input);
      return lastFailure === "";
    };
    await until(hasFired, { what: alert, intervalMs: 250 }).catch((cause) => {
      throw new Error(`${alert} did not fire: ${lastFailure}\n${lastInput.slice(0, 2000)}`, {
        cause,
      });
    });
    seen.alerts.add(alert);
  }

  /** Scrapes until the metric differs from its healthy value. */
  async moves(metric: string, provoke?: () => Promise<unknown>): Promise<void> {
    const hasMoved = async (): Promise<boolean> => {
      await provoke?.();
      await this.#scrape();
      return seen.metrics.has(metric);
    };
    await until(hasMoved, { what: metric, intervalMs: 100 });
  }

  async #scrape(): Promise<Samples[]> {
    const scrapes = await Promise.all(this.#urls.map(scrape));
    for (const [member, samples] of scrapes.entries()) {
      for (const [series, value] of samples) {
        if (value !== (this.#healthy[member]!.get(series) ?? 0)) seen.metrics.add(nameOf(series));
      }
    }
    return scrapes;
  }

  #testOf({ expr }: Rule, faulty: readonly Samples[], { recurs, minutes = 70 }: Fault): object {
    const names = metricsIn(expr);
    const input = faulty.flatMap((after, member) => {
      const before = this.#healthy[member]!;
      const all = [...new Set([...before.keys(), ...after.keys()])];
      return all
        .filter((series) => names.has(nameOf(series)))
        .map((series) => {
          const name = nameOf(series);
          // Simulated time starts at 0.
          const origin = name.endsWith("_timestamp_seconds") ? this.#startSeconds : 0;
          const span = (value: number | undefined, step: number, count: number) =>
            value === undefined
              ? `_x${count}`
              : `${Math.min(value - origin, 1e18)}+${step}x${count}`;
          const [from, to] = [before.get(series), after.get(series)];
          const step = recurs ? growthPerMinute(name, (to ?? 0) - (from ?? 0)) : 0;
          const labels = series.slice(name.length + 1, -1);
          return {
            series: `${name}{job="etcd",instance="m${member}",${labels}}`,
            values: `${span(from, 0, HEALTHY_MINUTES)} ${span(to, step, minutes)}`,
          };
        });
    });
    const expectations = [
      { expr: "ALERTS", eval_time: `${HEALTHY_MINUTES - 1}m`, exp_samples: [] },
      {
        expr: `max(max_over_time(ALERTS{alertstate="firing"}[${minutes}m]))`,
        eval_time: `${HEALTHY_MINUTES + minutes}m`,
        exp_samples: [{ labels: "{}", value: 1 }],
      },
    ];
    const test = { interval: "1m", input_series: input, promql_expr_test: expectations };
    return { rule_files: ["rule.yml"], tests: [test] };
  }
}

function growthPerMinute(name: string, increase: number): number {
  if (name.endsWith("_lag_seconds")) return increase >= 1 ? 60 : 0;
  return /_(total|bucket|count|sum)$/.test(name) ? Math.max(0, increase) : 0;
}

/** Returns promtool's output if the test fails, and otherwise an empty string. */
async function runRuleTest(rule: Rule, test: string): Promise<string> {
  using directory = TemporaryDirectory.create({ name: "alert" });
  const groups = [{ name: "test", rules: [rule] }];
  writeFileSync(join(directory.path, "rule.yml"), JSON.stringify({ groups }));
  const path = join(directory.path, "test.yml");
  writeFileSync(path, test);
  const { code, stdout, stderr } = await runProgram(["promtool", "test", "rules", path]);
  return code === 0 ? "" : `exit code ${code}: ${stdout}${stderr}`;
}
