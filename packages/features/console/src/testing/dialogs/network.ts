/** Injects faults into a tab's API requests, and moves its clock so that no test waits for a timer. */

import { setTimeout as sleep } from "node:timers/promises";
import { HANG_LIMIT_MS } from "@kvorum/testkit";
import type { Locator, Page } from "playwright-core";

/**
 * - `down`: every request fails.
 * - `silent`: no request gets a response, as behind a proxy that drops traffic.
 * - `paused`: requests wait for another mode.
 * - `hang`: writes are never sent, and get no response.
 * - `lose`: writes are sent, and their responses are lost.
 */
type Mode = "up" | "down" | "silent" | "paused" | "hang" | "lose";

interface State {
  mode: Mode;
  inFlight: number;
  attemptedWrites: number;
  acceptedWrites: number;
}

declare const network: State;

/** Runs in the page. Playwright's `route` would disable the cache, and slow down every page load. */
function wrapFetch(): void {
  const state: State = { mode: "up", inFlight: 0, attemptedWrites: 0, acceptedWrites: 0 };
  Object.assign(globalThis, { network: state });
  const send = fetch;
  globalThis.fetch = async (url, init = {}) => {
    const abortion = () =>
      new Promise<never>((_, reject) => init.signal?.addEventListener("abort", reject));
    if (state.mode === "silent") await abortion();
    // These requests take seconds or never finish, and no dialog makes them.
    if (/\/(watch|doctor)\b/.test(String(url))) return send(url, init);
    while (state.mode === "paused")
      await new Promise((resume) => addEventListener("network", resume, { once: true }));
    const isWrite = String(url).endsWith("/txn")
      ? /"(put|delete)(Base64)?":/.test(String(init.body))
      : init.method !== "GET" && !/\/(list|get|status|login|check)(\?|$)/.test(String(url));
    const { mode } = state;
    if (isWrite) state.attemptedWrites++;
    if (mode === "down") throw new TypeError("Failed to fetch");
    if (mode === "hang" && isWrite) await abortion();
    state.inFlight++;
    try {
      const response = await send(url, init);
      await response.clone().arrayBuffer();
      if (isWrite && response.ok) state.acceptedWrites++;
      if (mode === "lose" && isWrite) throw new TypeError("Failed to fetch");
      return response;
    } finally {
      state.inFlight--;
    }
  };
}

export class Network {
  readonly #page: Page;

  private constructor(page: Page) {
    this.#page = page;
  }

  /** Takes effect at the next page load. */
  static async install(page: Page): Promise<Network> {
    await page.clock.install();
    await page.addInitScript(wrapFetch);
    return new Network(page);
  }

  read(): Promise<State> {
    return this.#page.evaluate(() => network);
  }

  /** Resolves when the requests of the previous mode have finished. */
  async set(mode: Mode): Promise<void> {
    await this.#page.evaluate((next) => {
      network.mode = next;
      dispatchEvent(new Event("network"));
    }, mode);
    if (["paused", "down", "silent"].includes(mode))
      await this.until(({ inFlight }) => inFlight === 0);
  }

  async until(condition: (state: State) => boolean): Promise<void> {
    await this.#repeat(`${condition}`, async () => condition(await this.read()));
  }

  /** Advances the clock, whenever no request is in flight, until the element is visible or hidden. */
  async advanceUntil(
    element: Locator,
    state: "visible" | "hidden" = "visible",
    stepMs = 2000,
  ): Promise<void> {
    await this.#repeat(`${element} is ${state}`, async () => {
      if ((await element.first().isVisible()) === (state === "visible")) return true;
      if ((await this.read()).inFlight === 0) await this.#page.clock.fastForward(stepMs);
      return false;
    });
  }

  async #repeat(goal: string, isDone: () => Promise<boolean>): Promise<void> {
    const limit = AbortSignal.timeout(HANG_LIMIT_MS);
    while (!(await isDone())) {
      if (limit.aborted) {
        const texts = await this.#page.locator("dialog").allInnerTexts();
        throw new Error(`timed out waiting until ${goal}, with the dialogs:\n${texts.join("\n")}`);
      }
      await sleep(10);
    }
  }
}
