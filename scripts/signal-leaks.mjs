// Finds uses of AbortSignal that leak memory on Node.js 20 and 22 for the lifetime of a signal.

/** Returns the arguments of the call whose list starts at `start`, without nested parentheses. */
function argumentsAt(text, start) {
  let outermost = "";
  for (let at = start, depth = 1; at < text.length && depth > 0; at++) {
    if (text[at] === "(") depth++;
    else if (text[at] === ")") depth--;
    else if (depth === 1) outermost += text[at];
  }
  return outermost;
}

/** @param text - source code without comments. */
export function* signalFindings(text) {
  if (/\bAbortSignal\.any\b/.test(text)) {
    yield "AbortSignal.any leaks memory; use joinSignals of @kvorum/base/system";
  }
  for (const { 0: call, index } of text.matchAll(/\baddEventListener\(/g)) {
    if (/,\s*\{[^{}]*\bsignal\b[^{}]*\},?\s*$/.test(argumentsAt(text, index + call.length))) {
      yield "the signal option of addEventListener leaks memory; use onAbortUntil of @kvorum/base/system";
    }
  }
}
