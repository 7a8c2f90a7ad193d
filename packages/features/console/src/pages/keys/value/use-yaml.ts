import { useOnce } from "../../../api/hooks.ts";

/** Values longer than this are not parsed, because parsing would block the page. */
const MAX_CHARACTERS = 128 << 10;

/**
 * Returns the YAML functions once they have loaded. Until then, the value only gets syntax
 * highlighting.
 */
export function useYaml(isWanted: boolean, text: string) {
  const isUsed = isWanted && text.length <= MAX_CHARACTERS;
  return useOnce(async () => (isUsed ? await import("./yaml.ts") : undefined), [isUsed]).data;
}
