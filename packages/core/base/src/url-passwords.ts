/**
 * Redacts URL passwords in log messages. Malformed URLs are the most likely to be logged, so this
 * uses a heuristic instead of a parser and errs on the side of redacting too much.
 */

/**
 * Matches from the colon after the user name to the last `@` before the next URL. The user name may
 * be an email address.
 */
const passwords = /(\/\/[^/?#:]*):(?:(?!:\/\/).)*@/gs;

/** `http://joe:secret@host` becomes `http://joe:***@host`. */
export function withoutUrlPasswords(text: string): string {
  return text.includes("@") ? text.replace(passwords, "$1:***@") : text;
}
