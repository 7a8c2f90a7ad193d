/** Quotes an argument for a POSIX shell, if it needs quotes. */
export const shellWord = (text: string): string =>
  /^[\w.,:/=@-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;

/** Returns a flag with a path that the user has typed. A shell expands `~` only at a word's start. */
export function pathFlag(name: string, path: string): string {
  const [, home, rest] = /^(~[\w.-]*(?:\/|$))(.*)$/s.exec(path) ?? [];
  if (home === undefined) return shellWord(`--${name}=${path}`);
  return `--${name} ${home}${rest && shellWord(rest)}`;
}
