/**
 * Parses a file for systemd's `EnvironmentFile=`; see systemd.exec(5). `util.parseEnv` reads dotenv,
 * whose quoting differs. Shells read such files too, so `export`, trailing ` # comments` and shell
 * code after a closing quote are also accepted. Variables are not expanded.
 */

import { ValueError } from "@kvorum/base";

const ASSIGNMENT = /[ \t]*(?:export[ \t]+)?(\w+)[ \t]*=/y;
const QUOTED = /[ \t]*(?:'([^']*)'|"((?:[^"\\]|\\.)*)")/sy;
const OPEN_QUOTE = /[ \t]*["']/y;
/** After a closing quote, as in `A="a"; export A` or `export A="a" B="b"`. */
const END_OF_SHELL_WORD = /[ \t;&|]/y;
const UNQUOTED_WORD = /([ \t]*)(\\\n|(?:[^ \t\n\\]|\\[^\n])+)/y;
/** In a shell script, as in `GOGC=50 \` or `GOGC=50;\` before a line with `ETCD_NAME=a`. */
const CONTINUED_ASSIGNMENT = /[ \t]*\\\n[ \t]*(?:export[ \t]+)?(\w+)=/y;
const REST_OF_LINE = /[^\n]*\n?/y;

/** @throws ValueError if an unclosed quote affects a variable whose name starts with `prefix`. */
export function parseEnvironmentFile(content: string, prefix = ""): Record<string, string> {
  const text = content.replace(/^\ufeff/, "").replaceAll("\r\n", "\n");
  let position = 0;
  const read = (pattern: RegExp): RegExpExecArray | null => {
    pattern.lastIndex = position;
    const match = pattern.exec(text);
    if (match !== null) position = pattern.lastIndex;
    return match;
  };
  const variables = new Map<string, string>();
  for (; position < text.length; read(REST_OF_LINE)) {
    const name = read(ASSIGNMENT)?.[1];
    if (name === undefined) continue;
    // Quotes are special only until the first unquoted character.
    const start = position;
    let quoted = "";
    for (let part = read(QUOTED); part !== null; part = read(QUOTED))
      quoted += part[1] ?? part[2]!.replace(/\\(?:\n|(["\\`$]))/g, "$1");
    if (read(OPEN_QUOTE) !== null) {
      // systemd reads the rest of the file as this variable's value.
      if (!name.startsWith(prefix) && !text.includes(prefix, position)) break;
      throw new ValueError(`the value of ${name} has no closing quote`);
    }
    if (position > start && read(END_OF_SHELL_WORD) !== null) {
      variables.set(name, quoted);
      continue;
    }
    let unquoted = "";
    for (let part = read(UNQUOTED_WORD); part !== null; part = read(UNQUOTED_WORD)) {
      const isComment = part[1] !== "" && part[2]!.startsWith("#");
      CONTINUED_ASSIGNMENT.lastIndex = part.index;
      const nextName = CONTINUED_ASSIGNMENT.exec(text)?.[1];
      if (isComment || nextName?.startsWith(prefix)) {
        // A backslash does not continue a comment, or hide a variable with the prefix.
        position = part.index;
        break;
      }
      unquoted += unquoted === "" ? part[2] : part[0];
    }
    variables.set(name, quoted + unquoted.replace(/\\(?:\n|(.))/gs, "$1"));
  }
  return Object.fromEntries(variables);
}
