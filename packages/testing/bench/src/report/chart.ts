/**
 * Draws pairs of bars as SVG. The background is transparent and all colors are mid-tones, so a chart is
 * readable on light and dark pages without knowing the reader's theme.
 */

import { advantage, type Row, verdict, withUnit } from "./rows.ts";

const TEXT = "#737d88";
const LOSS = "#d9622b";
const SERIES = [
  { server: "kvorum", name: "Kvorum", color: "#2f81f7" },
  { server: "etcd", name: "Go etcd", color: "#8c959f" },
] as const;

const WIDTH = 760;
const BARS_X = 262;
const BARS_WIDTH = 290;
const TOP = 64;
const PAIR_HEIGHT = 48;
const BAR_HEIGHT = 16;

interface ChartPair {
  readonly title: string;
  readonly detail: string;
  readonly row: Row;
}

/** Each pair has its own scale, which starts at zero. */
export function renderChart(chart: {
  readonly title: string;
  readonly subtitle: string;
  readonly pairs: readonly ChartPair[];
}): string {
  const height = TOP + chart.pairs.length * PAIR_HEIGHT;
  const legend = SERIES.flatMap(({ name, color }, i) => {
    const x = WIDTH - 176 + 88 * i;
    return [bar(x, 10, 12, 12, color), text(x + 18, 21, name)];
  });
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${WIDTH} ${height}" width="${WIDTH}" height="${height}" role="img" font-family="system-ui, sans-serif" font-size="13" fill="${TEXT}">`,
    `<title>${escapeXml(chart.title)}</title>`,
    text(4, 22, chart.title, 'font-size="17" font-weight="600"'),
    text(4, 42, chart.subtitle),
    ...legend,
    ...chart.pairs.flatMap((pair, i) => renderPair(pair, TOP + i * PAIR_HEIGHT)),
    "</svg>\n",
  ].join("\n");
}

function renderPair({ title, detail, row }: ChartPair, y: number): string[] {
  const largest = Math.max(...SERIES.map(({ server }) => row.values[server]?.median ?? 0));
  const bars = SERIES.flatMap(({ server, color }, i) => {
    const value = row.values[server]?.median ?? 0;
    const width = Math.max(2, Math.round((BARS_WIDTH * value) / (largest || 1)));
    const top = y + i * (BAR_HEIGHT + 2);
    return [
      bar(BARS_X, top, width, BAR_HEIGHT, color),
      text(BARS_X + width + 6, top + 13, withUnit(row, server)),
    ];
  });
  const ratio = advantage(row, "kvorum", "etcd") ?? 1;
  const isTie = !verdict(row).includes("×");
  const color = isTie ? TEXT : ratio > 1 ? SERIES[0].color : LOSS;
  return [
    text(4, y + 13, title, 'font-size="14" font-weight="600"'),
    text(4, y + 30, detail, 'font-size="12"'),
    ...bars,
    text(
      WIDTH - 4,
      y + 22,
      verdict(row),
      `text-anchor="end" font-size="14" font-weight="600" fill="${color}"`,
    ),
  ];
}

function bar(x: number, y: number, width: number, height: number, color: string): string {
  return `<rect x="${x}" y="${y}" width="${width}" height="${height}" rx="2" fill="${color}"/>`;
}

function text(x: number, y: number, content: string, attributes = ""): string {
  return `<text x="${x}" y="${y}"${attributes && ` ${attributes}`}>${escapeXml(content)}</text>`;
}

function escapeXml(content: string): string {
  return content.replaceAll("&", "&amp;").replaceAll("<", "&lt;");
}
