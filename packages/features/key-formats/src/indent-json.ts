/** Keeps the output for deeply nested JSON linear in its size. */
const MAX_INDENT = 16;

/** Indents valid JSON. Unlike JSON.stringify, it keeps large numbers, escapes and the order of keys. */
export function indentJson(json: string): string {
  let depth = 0;
  const newline = () => `\n${"  ".repeat(Math.min(depth, MAX_INDENT))}`;
  return json.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|\s+/g, (token) => {
    if (token.startsWith('"')) return token;
    if (token === "{" || token === "[") depth++;
    else if (token === "}" || token === "]") depth--;
    else if (token !== ",") return token === ":" ? ": " : token.replace(/\s/g, "");
    return "}]".includes(token) ? newline() + token : token + newline();
  });
}
