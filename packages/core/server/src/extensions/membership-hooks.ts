/**
 * Runs the extension hooks that are called while the member is not open: before its first start,
 * after its removal from the cluster, and if its data is corrupt.
 */

import { messageOf } from "@kvorum/base";
import { referencedTimers, systemClock } from "@kvorum/http2";
import { corruptionOf } from "@kvorum/storage";
import type { Logger } from "@kvorum/telemetry";
import type { FindCluster } from "../cluster/first-start.ts";
import type { ServerConfig } from "../config/server-config.ts";
import { StartRefused } from "../process/startup-error.ts";
import type { Extension } from "./extension.ts";
import { settingsOf } from "./settings.ts";

/** Returns the `findCluster` hook of the first enabled extension that has one, or null. */
export async function clusterFinder(
  extensions: readonly Extension[],
  config: ServerConfig,
  logger: Logger,
): Promise<FindCluster | null> {
  for await (const { name, module, settings } of loadEnabled(extensions, config)) {
    const { findCluster } = module;
    if (findCluster === undefined) continue;
    return async (dependencies) => {
      const log = logger.named(name);
      try {
        return await findCluster({ ...settings, ...dependencies, log });
      } catch (error) {
        const message = messageOf(error);
        log.fatal("failed to join the cluster", { error: message });
        throw new StartRefused(message);
      }
    };
  }
  return null;
}

/** Runs the `afterRemoval` hooks. Call it after the removed member has closed its data directory. */
export async function afterRemoval(
  extensions: readonly Extension[],
  config: ServerConfig,
  logger: Logger,
): Promise<void> {
  for await (const { name, module, settings } of loadEnabled(extensions, config)) {
    const log = logger.named(name);
    try {
      module.afterRemoval?.(settings, log);
    } catch (error) {
      log.error("extension failed", { source: "afterRemoval", error: String(error) });
    }
  }
}

/**
 * Runs `start`. If it finds corruption and a `replaceDamaged` hook moves the data away, runs it once more.
 */
export async function startOrReplace<Server>(
  extensions: readonly Extension[],
  config: ServerConfig,
  logger: Logger,
  start: () => Promise<Server>,
): Promise<Server> {
  const replace = async (corruption: Error | null): Promise<boolean> => {
    for await (const { name, module, settings } of loadEnabled(extensions, config)) {
      const log = logger.named(name);
      try {
        if (
          await module.replaceDamaged?.({
            ...settings,
            clock: systemClock,
            timers: referencedTimers,
            log,
            corruption,
          })
        )
          return true;
      } catch (error) {
        log.error("failed to replace the damaged member", { error: messageOf(error) });
        throw corruption ?? error;
      }
    }
    return false;
  };
  await replace(null);
  try {
    return await start();
  } catch (error) {
    const corruption = corruptionOf(error);
    if (corruption === null || !(await replace(corruption))) throw error;
    return await start();
  }
}

async function* loadEnabled(extensions: readonly Extension[], config: ServerConfig) {
  for (const extension of extensions) {
    if (extension.hasMembershipHooks !== true) continue;
    const settings = settingsOf(extension, config);
    if (!extension.isEnabled(settings)) continue;
    yield { name: extension.name, module: await extension.load(), settings };
  }
}
