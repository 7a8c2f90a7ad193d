/** Parses YAML in bounded memory. */

import { Composer, CST, Lexer, LineCounter, Parser, type Scalar, visit } from "yaml";
import { DocumentsError, FormatError } from "./format-error.ts";
import { MAX_LINES, MAX_TOKENS, TOO_LARGE, TOO_MANY_TOKENS, VALUE_BYTES } from "./limits.ts";

const MAX_DEPTH = 100;

export function hasMoreMatches(text: string, pattern: RegExp, limit: number): boolean {
  for (let count = 1; pattern.test(text); count++) if (count > limit) return true;
  return false;
}

export function checkLines(text: string): void {
  if (hasMoreMatches(text, /\r\n?|\n/g, MAX_LINES))
    throw new Error(`YAML is limited to ${MAX_LINES} lines. Use flat JSON.`);
}

/** Removes the source text, which may be a secret, from an error message of the library. */
const withoutSource = (message: string): string =>
  message
    .replace(/(?<=\w): .*|(?<=escape sequence|reserved character) .*/s, "")
    .replace(/^The !.* tag/, "A tag");

/** Returns the tokens of one document, with its directives and its end marker. */
function selectDocument(
  stream: CST.Token[],
  number: number | undefined,
  lineAt: (offset: number) => number,
): CST.Token[] {
  const starts = stream.flatMap(({ type }, index) => (type === "document" ? [index] : []));
  if (starts.length <= 1) {
    if ((number ?? 1) !== 1)
      throw new Error(`The file has no document ${number}. It is a single YAML document.`);
    return stream;
  }
  if (number === undefined || starts[number - 1] === undefined)
    throw new DocumentsError(
      starts.map((index) => lineAt(stream[index]!.offset)),
      "YAML",
    );
  const start = starts[number - 1]!;
  return [
    ...stream.slice(starts[number - 2], start).filter(({ type }) => type === "directive"),
    ...stream.slice(start, starts[number]).filter(({ type }) => type !== "directive"),
  ];
}

/**
 * @param documentNumber - selects a document, counted from 1. It is required if there are several.
 * @throws Error if the document is invalid, or the text exceeds a limit.
 */
export function parseYaml(text: string, documentNumber?: number) {
  checkLines(text);
  // YAML treats a lone CR as a line break, but the parser does not.
  const source = text.replace(/\r\n?/g, "\n");
  const lines = new LineCounter();
  lines.addNewLine(0);
  const lineAt = (offset: number) => lines.linePos(offset).line;
  const invalid = (offset: number, reason: string) =>
    new FormatError(`Line ${lineAt(offset)} is not valid YAML: ${withoutSource(reason)}.`);

  function* tokens(): Generator<CST.Token> {
    const parser = new Parser(lines.addNewLine);
    let count = 0;
    for (const lexeme of new Lexer().lex(source)) {
      if (++count > MAX_TOKENS) throw new Error(TOO_MANY_TOKENS);
      if (lexeme.length > VALUE_BYTES)
        throw new Error(`Line ${lineAt(parser.offset)} ${TOO_LARGE}.`);
      if (parser.stack.length > MAX_DEPTH) throw invalid(parser.offset, "It is nested too deeply");
      yield* parser.next(lexeme);
    }
    yield* parser.end();
  }

  // The library decodes a quoted scalar by appending each character, and V8 retains 32 bytes per
  // append. Decode them one at a time into flat copies, and compose the document without them.
  const decoded = new Map<number, string>();
  function extract(token?: CST.Token | null): void {
    if (token?.type !== "double-quoted-scalar" && token?.type !== "single-quoted-scalar") return;
    const { value } = CST.resolveAsScalar(token, true, (_offset, _code, message) => {
      throw invalid(token.offset, message);
    });
    decoded.set(token.offset, JSON.parse(JSON.stringify(value)));
    // A line break makes a key invalid. The padding preserves the offsets of later nodes.
    const quote = token.source[0]!;
    const stub = quote + (token.source.includes("\n") ? "\n" : "") + quote;
    const padding = { ...token, type: "space", source: token.source.slice(stub.length) } as const;
    token.end = [...(token.end ?? []), padding];
    token.source = stub;
  }
  const all = [...tokens()];
  for (const token of all) if (token.type === "error") throw invalid(token.offset, token.message);
  const stream = selectDocument(all, documentNumber, lineAt);
  for (const token of stream) {
    if (token.type === "document")
      CST.visit(token, ({ key, value }) => [key, value].forEach(extract));
  }
  // The failsafe schema keeps scalars such as 1.10, 007 and no as they are written.
  const composer = new Composer({ schema: "failsafe", uniqueKeys: false });
  const [document] = composer.compose(stream, true);
  const [error] = document!.errors;
  if (error !== undefined) throw invalid(error.pos[0], error.message);
  const range = document!.contents?.range;
  if (documentNumber !== undefined && range?.[0] === range?.[1])
    throw new Error(`Document ${documentNumber} is empty.`);
  visit(document!, {
    Scalar(_key, scalar) {
      if (scalar.type?.startsWith("QUOTE")) scalar.value = decoded.get(scalar.range![0]);
    },
  });
  return { contents: document!.contents, source, lineAt };
}

/** Whether YAML has read a value such as `!x`, `&x` or `#fff` as a tag, an anchor or a comment. */
export function losesText({ tag, anchor, range, type, value }: Scalar, source: string): boolean {
  // Ruby writes this tag before quoted strings.
  if (tag === "!") return type === "PLAIN";
  if (tag !== undefined) return !/^tag:yaml.org,2002:(?:str|int|float|bool|null)$/.test(tag);
  if (type !== "PLAIN" || value !== "") return false;
  // The scalar's `comment` would include the comments on the following lines.
  return anchor !== undefined || /^[ \t]*#\w/.test(source.slice(range![0]));
}
