/** A time series on a canvas. The legend is HTML, so the figures are also available as text. */

import "uplot/dist/uPlot.min.css";
import { useEffect, useRef, useState } from "preact/hooks";
import uPlot from "uplot";
import { Card } from "../../ui/layout.tsx";
import { SafeText } from "../../ui/safe-text.tsx";

export interface Line<Values> {
  readonly label: string;
  value(values: Values): number | null;
}

export interface ChartProps<Values> {
  title: string;
  description: string;
  /** The number of lines must not change while the chart is mounted. */
  lines: readonly Line<Values>[];
  /** `time` is in seconds since the epoch. Null values are a gap. */
  samples: readonly { readonly time: number; readonly values: Values | null }[];
  format(value: number): string;
  /** The axis reaches at least this value, so that noise does not fill the chart. */
  minTop: number;
  isBytes?: boolean;
}

/** The number of colors in overview.css. */
const COLORS = 7;
const HEIGHT = 150;
const MIN_SPAN_SECONDS = 30;
const BYTE_STEPS = Array.from({ length: 45 }, (_, power) => 2 ** power);

const clock = (time: number): string => new Date(1000 * time).toLocaleTimeString("en-GB");

export function Chart<Values>(props: ChartProps<Values>) {
  const { lines, samples, format } = props;
  const container = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | null>(null);
  const [hovered, setHovered] = useState<number | null>(null);
  useEffect(() => {
    const element = container.current!;
    const created = new uPlot(optionsOf(props, element, setHovered), [[]], element);
    plot.current = created;
    const resized = new ResizeObserver(() =>
      created.setSize({ width: element.clientWidth, height: HEIGHT }),
    );
    resized.observe(element);
    const redraw = () => created.redraw(false);
    const themed = new MutationObserver(redraw);
    themed.observe(document.documentElement, { attributeFilter: ["data-theme"] });
    const scheme = matchMedia("(prefers-color-scheme: dark)");
    scheme.addEventListener("change", redraw);
    return () => {
      scheme.removeEventListener("change", redraw);
      themed.disconnect();
      resized.disconnect();
      created.destroy();
    };
  }, []);
  useEffect(() => {
    const series = lines.map((line) =>
      samples.map(({ values }) => (values ? line.value(values) : null)),
    );
    plot.current!.setData([samples.map(({ time }) => time), ...series]);
  }, [samples]);
  const shown = samples.at(hovered ?? -1);
  const legend = (
    <dl class="chart-legend">
      {lines.map((line, index) => {
        const value = shown?.values ? line.value(shown.values) : null;
        return (
          <div key={line.label}>
            <dt>
              <span class={`dot chart-color-${index % COLORS}`} />
              <SafeText text={line.label} maxLength={30} />
            </dt>
            <dd>{value === null ? "–" : format(value)}</dd>
          </div>
        );
      })}
    </dl>
  );
  const description = hovered !== null && shown ? `At ${clock(shown.time)}` : props.description;
  return (
    <Card title={props.title} description={description} actions={legend}>
      <div ref={container} class="chart" role="img" aria-label={`Chart: ${props.title}`} />
    </Card>
  );
}

function optionsOf<Values>(
  { lines, format, minTop, isBytes }: ChartProps<Values>,
  element: HTMLElement,
  onHover: (index: number | null) => void,
): uPlot.Options {
  // A canvas cannot use CSS variables. The stylesheet therefore assigns the colors to ordinary
  // properties, and this code reads their computed values.
  const style = getComputedStyle(element);
  const dots = element.closest(".card")!.querySelectorAll(".chart-legend .dot");
  const colors = [...dots].map((dot) => () => getComputedStyle(dot).backgroundColor);
  const axis = {
    stroke: () => style.color,
    font: `11px ${style.fontFamily}`,
    ticks: { show: false },
    grid: { stroke: () => style.borderTopColor, width: 1 },
  };
  return {
    width: element.clientWidth,
    height: HEIGHT,
    padding: [8, 24, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false }, points: { show: false } },
    hooks: { setCursor: [({ cursor }) => onHover(cursor.idx ?? null)] },
    scales: {
      x: {
        range({ data: [times] }) {
          const end = times[times.length - 1] ?? Date.now() / 1000;
          return [Math.min(times[0] ?? end, end - MIN_SPAN_SECONDS), end];
        },
      },
      y: { range: (_plot, _min, max) => [0, Math.max(minTop, 1.15 * (max ?? 0))] },
    },
    axes: [
      {
        ...axis,
        grid: { show: false },
        size: 22,
        space: 90,
        values: (_plot, ticks) => ticks.map(clock),
      },
      {
        ...axis,
        size: 58,
        space: 32,
        values: (_plot, ticks) => ticks.map(format),
        ...(isBytes && { incrs: BYTE_STEPS }),
      },
    ],
    series: [
      {},
      ...lines.map((_line, index) => ({
        stroke: colors[index]!,
        ...(index === 0 &&
          lines.length <= 2 && { fill: () => colors[0]!().replace(")", ", 0.1)") }),
        width: 1.75,
        // No line is drawn for a value between two gaps, so draw it as a point.
        points: { show: false, size: 4, fill: colors[index]!, filter: isolatedPoints },
      })),
    ],
  };
}

function isolatedPoints({ data }: uPlot, series: number): number[] {
  const values = [...data[series]!];
  const isSet = (index: number) => typeof values[index] === "number";
  return [...values.keys()].filter((at) => isSet(at) && !isSet(at - 1) && !isSet(at + 1));
}
