/** The engine for members without disk storage. Stores live as long as this object. */

import type { Timers } from "@kvorum/base";
import { MemoryBackend } from "../backend/memory-backend.ts";
import type { FileSystem } from "../file-system.ts";
import type { BackendEngine } from "./engine.ts";
import { buildInMemory } from "./exchange.ts";

export function memoryEngine(ports: { fileSystem: FileSystem; timers: Timers }): BackendEngine {
  /** Keyed by directory, so that a restarted member finds its store. */
  const stores = new Map<string, MemoryBackend>();
  return {
    // The log gate is not needed: the store is lost with its process, and closing the log writes it.
    open: ({ directory }) => {
      const last = stores.get(directory);
      const backend =
        last === undefined ? new MemoryBackend() : last.crash({ surviving: last.volatileCommits });
      stores.set(directory, backend);
      return backend;
    },
    build: async ({ directory, ...options }) => {
      const backend = new MemoryBackend();
      const built = await buildInMemory({ ...ports, ...options, backend });
      return { ...built, install: () => void stores.set(directory, backend) };
    },
  };
}
