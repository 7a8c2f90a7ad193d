/** The random part of a simple token: 16 letters, about 91 bits of entropy. */

import { randomInt } from "node:crypto";
import { TOKEN_PREFIX_LETTERS } from "./limits.ts";

const LETTERS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";

export function randomTokenPrefix(): string {
  let prefix = "";
  for (let i = 0; i < TOKEN_PREFIX_LETTERS; i++) prefix += LETTERS[randomInt(LETTERS.length)]!;
  return prefix;
}
