/** Quotes an argument for a POSIX shell, if it needs quotes. */
export const shellWord = (text: string): string =>
  /^[\w.,:/=@-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
