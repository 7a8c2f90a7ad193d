/** Tracks the text that the user has typed into a form, whichever controls it has. */

import { useEffect, useState } from "preact/hooks";

const TEXT_CONTROLS =
  "input:is([type=text], [type=password], [type=number]), textarea, [contenteditable=true]";

export class TypedText {
  /** The number of edits so far. */
  edits = 0;
  readonly #controls = new Set<Element>();

  /** Handles `input`, and also `paste` and `drop`, for which the code editor dispatches no `input`. */
  readonly note = ({ target }: Event): void => {
    const control = (target as Element).closest(TEXT_CONTROLS);
    if (control === null || control.closest("[data-disposable]") !== null) return;
    this.edits++;
    this.#controls.add(control);
  };

  get exists(): boolean {
    return [...this.#controls].some((one) => ("value" in one ? one.value : one.textContent));
  }
}

/** While there is typed text, the browser also asks before it unloads the page. */
export function useTypedText(): TypedText {
  const [typed] = useState(() => new TypedText());
  useEffect(() => {
    const warn = (event: Event) => typed.exists && event.preventDefault();
    addEventListener("beforeunload", warn);
    return () => removeEventListener("beforeunload", warn);
  }, []);
  return typed;
}
