/** The commands that the current page adds to the command palette. */

import type { IconNode } from "lucide";
import { useEffect, useRef } from "preact/hooks";

export interface Command {
  readonly title: string;
  readonly icon: IconNode;
  /** A single key that runs the command while no text field has the focus. */
  readonly shortcut?: string;
  run(): void;
}

const sources = new Set<{ current: readonly Command[] }>();

export const pageCommands = (): Command[] => [...sources].flatMap((source) => source.current);

/** Offers `commands` while the component is mounted. Entries that are false are skipped. */
export function useCommands(commands: readonly (Command | false)[]): void {
  const source = useRef<readonly Command[]>([]);
  source.current = commands.filter((command) => command !== false);
  useEffect(() => {
    sources.add(source);
    return () => void sources.delete(source);
  }, []);
}
