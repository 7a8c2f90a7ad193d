/** The default clock, timers and random source, for applications that do not inject their own. */

import type { Random } from "@kvorum/base";

export { referencedTimers, systemClock } from "@kvorum/http2";

export const systemRandom: Random = {
  below: (bound) => Math.floor(Math.random() * bound),
};
