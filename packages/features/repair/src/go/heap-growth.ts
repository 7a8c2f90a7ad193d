import { setFlagsFromString } from "node:v8";

/**
 * Makes V8 collect garbage early, because a repair often runs within the memory limit of the member.
 * With the defaults, the peak for a database of 2 GB is almost twice as high.
 */
export function limitHeapGrowth(): void {
  setFlagsFromString("--semi-space-growth-factor=1");
  setFlagsFromString("--heap-growing-percent=25");
}
