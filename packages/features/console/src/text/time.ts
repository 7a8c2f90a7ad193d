/** Formats the time of a change in the browser's time zone. */

/** The interval in which a change was made. `earliest` is null if only an upper bound is known. */
export interface Time {
  readonly earliest: string | null;
  readonly latest: string;
}

const clock = new Intl.DateTimeFormat("en-US", { timeStyle: "medium", hourCycle: "h23" });
const dayOfThisYear = new Intl.DateTimeFormat("en-US", { month: "short", day: "numeric" });
const day = new Intl.DateTimeFormat("en-US", { dateStyle: "medium" });

/** Rounds the interval outward to whole seconds, such as "May 17, 09:30:04–09:30:06". */
export function formatTime({ earliest, latest }: Time, now = new Date()): string {
  const parts = (time: string, round: (seconds: number) => number) => {
    const date = new Date(round(Date.parse(time) / 1000) * 1000);
    const format = date.getFullYear() === now.getFullYear() ? dayOfThisYear : day;
    return [format.format(date), clock.format(date)] as const;
  };
  const to = parts(latest, Math.ceil);
  if (earliest === null) return `Before ${to.join(", ")}`;
  const from = parts(earliest, Math.floor);
  return from.join(", ") + (from[0] === to[0] ? `–${to[1]}` : ` – ${to.join(", ")}`);
}
