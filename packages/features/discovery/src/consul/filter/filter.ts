/** Compiles the `filter` parameter into a predicate on the elements of a result. */

import { createRequire } from "node:module";
import type * as re2js from "re2js";
import { MAX_PATTERN_INSTRUCTIONS, MAX_PATTERN_LENGTH } from "../limits.ts";
import { type Expression, filterError, type Match, parseFilter } from "./parser.ts";
import { ANY_KEY, type Shape } from "./selectors.ts";

export type Filter = (element: unknown) => boolean;

type Fields = Readonly<Record<string, unknown>> | null | undefined;

/** An empty `text` matches everything. @throws Problem */
export function compileFilter(text: string, shape: Shape): Filter {
  return text === "" ? () => true : new Compiler().expression(parseFilter(text), shape);
}

class Compiler {
  #instructions = 0;

  expression(expression: Expression, shape: Shape): Filter {
    if (expression.kind === "match") return this.#path(expression, 0, shape);
    if (expression.kind === "not") {
      const operand = this.expression(expression.operand, shape);
      return (element) => !operand(element);
    }
    const operands = expression.operands.map((operand) => this.expression(operand, shape));
    const method = expression.kind === "and" ? "every" : "some";
    return (element) => operands[method]((operand) => operand(element));
  }

  /** A selector that passes through a list matches if it matches for any element. */
  #path(match: Match, depth: number, shape: Shape): Filter {
    const { selector, operator, isNegated } = match;
    const name = selector[depth];
    if (name === undefined) {
      const test = this.#test(match, shape);
      return (value) => test(value) !== isNegated;
    }
    if (isList(shape)) {
      const inner = this.#path(match, depth, shape[0]);
      return (list) => (list as unknown[] | undefined)?.some(inner) ?? false;
    }
    const isMap = typeof shape === "object" && ANY_KEY in shape;
    const field = isMap ? ANY_KEY : name;
    if (typeof shape === "string" || !Object.hasOwn(shape, field))
      throw filterError(
        `Selector ${JSON.stringify(selector.slice(0, depth + 1).join("."))} is not valid`,
      );
    const inner = this.#path(match, depth + 1, shape[field]!);
    // In Consul, a missing key satisfies both `matches` and `not matches`.
    const ifMissing = operator === "matches" || (operator === "is empty") !== isNegated;
    return (object) => {
      const isPresent = Object.hasOwn((object as Fields) ?? {}, name);
      if (isMap && !isPresent) return ifMissing;
      return inner(isPresent ? (object as Fields)![name] : undefined);
    };
  }

  /** An absent field has the zero value of its type. */
  #test({ selector, operator, value }: Match, shape: Shape): Filter {
    const isMap = typeof shape === "object" && ANY_KEY in shape;
    const size = (items: unknown): number => Object.keys(items ?? {}).length;
    if (operator === "is empty" && (isMap || isList(shape))) return (items) => size(items) === 0;
    if (operator === "contains" && isMap) return (map) => Object.hasOwn(map ?? {}, value);
    if (operator === "contains" && isList(shape) && shape[0] === "string")
      return (list) => (list as string[] | undefined)?.includes(value) ?? false;
    if (shape === "string") {
      if (operator === "matches") return this.#pattern(value);
      if (operator === "contains") return (text = "") => (text as string).includes(value);
      return (text = "") => text === value;
    }
    const subject = JSON.stringify(selector.join("."));
    if (operator !== "equals" || typeof shape !== "string")
      throw filterError(`the operator "${operator}" is not valid for the selector ${subject}`);
    if (shape === "integer" && /^-?\d+$/.test(value))
      return (number = 0) => number === Number(value);
    if (shape === "boolean" && /^(?:true|false|[01tf])$/i.test(value))
      return (flag = false) => flag === /^[1t]/i.test(value);
    throw filterError(
      `${JSON.stringify(value)} is not a valid ${shape} for the selector ${subject}`,
    );
  }

  #pattern(source: string): Filter {
    if (source.length > MAX_PATTERN_LENGTH)
      throw filterError(`a pattern is longer than ${MAX_PATTERN_LENGTH} characters`);
    const { RE2JS } = createRequire(import.meta.url)("re2js") as typeof re2js;
    let pattern: re2js.RE2JS;
    try {
      pattern = RE2JS.compile(source);
    } catch (error) {
      throw filterError((error as Error).message);
    }
    this.#instructions += pattern.programSize();
    if (this.#instructions > MAX_PATTERN_INSTRUCTIONS)
      throw filterError("the patterns are too complex");
    return (text = "") => pattern.matcher(text as string).find();
  }
}

const isList = (shape: Shape): shape is readonly [Shape] => Array.isArray(shape);
