/** The CodeMirror setup. It is large, so editor.tsx loads it on first use. */

import { defaultKeymap, history, historyKeymap } from "@codemirror/commands";
import { json } from "@codemirror/lang-json";
import { yaml } from "@codemirror/lang-yaml";
import { bracketMatching, HighlightStyle, syntaxHighlighting } from "@codemirror/language";
import { search, searchKeymap } from "@codemirror/search";
import { EditorState } from "@codemirror/state";
import { EditorView, highlightSpecialChars, keymap, lineNumbers } from "@codemirror/view";
import { tags } from "@lezer/highlight";
import { escapeCharacter, HIDDEN_CHARACTER } from "../../../text/visible.ts";
import type { Format } from "./formats.ts";

export interface EditorOptions {
  readonly text: string;
  readonly format: Format;
  readonly label: string;
  /** Absent for a read-only editor. */
  readonly onChange?: ((text: string) => void) | undefined;
}

export interface EditorHandle {
  setText(text: string): void;
  focus(): void;
  destroy(): void;
}

const highlighting = HighlightStyle.define([
  { tag: tags.propertyName, color: "var(--accent)" },
  { tag: tags.string, color: "var(--success)" },
  { tag: [tags.number, tags.bool, tags.null, tags.labelName], color: "var(--warning)" },
  { tag: [tags.comment, tags.meta, tags.punctuation], color: "var(--text-muted)" },
]);

const theme = EditorView.theme({
  "&": { flex: "1", minWidth: "0" },
  "&.cm-focused": { outline: "none" },
  ".cm-scroller": { flex: "1", fontFamily: "var(--font-mono)", lineHeight: "1.65" },
  ".cm-content": { padding: "10px 0", caretColor: "var(--text)" },
  ".cm-line": { padding: "0 12px" },
  ".cm-gutters": { border: "none", background: "none", color: "var(--text-muted)" },
  ".cm-lineNumbers .cm-gutterElement": { minWidth: "36px" },
  ".cm-panels": { borderColor: "var(--border)", background: "var(--surface)", color: "inherit" },
  ".cm-panels :is(.cm-button, .cm-textfield)": {
    border: "1px solid var(--border-strong)",
    borderRadius: "var(--radius)",
    background: "var(--surface)",
    fontSize: "inherit",
  },
  ".cm-panel.cm-search label": {
    display: "inline-flex",
    alignItems: "center",
    gap: "4px",
    verticalAlign: "middle",
  },
  ".cm-panel.cm-search input[type=checkbox]": { margin: "0" },
  ".cm-searchMatch": {
    background: "var(--warning-soft)",
    outline: "1px solid var(--border-strong)",
  },
  ".cm-searchMatch-selected": { outlineColor: "var(--warning)" },
});

const escapes = highlightSpecialChars({
  specialChars: RegExp(`(?![\\n\\t])(?:${HIDDEN_CHARACTER.source})`, "gu"),
  render: (code) =>
    Object.assign(document.createElement("span"), {
      className: "escape",
      textContent: escapeCharacter(String.fromCodePoint(code)),
    }),
});

export function createEditor(parent: HTMLElement, options: EditorOptions): EditorHandle {
  const { format, label, onChange } = options;
  // Editing preserves line endings. If every line ends with CRLF, new lines also end with CRLF. Any
  // other CR is shown as a character.
  let usesCrlf = false;
  const toDocument = (text: string) => {
    usesCrlf = text.includes("\r\n") && !/(?<!\r)\n/.test(text);
    return usesCrlf ? text.replaceAll("\r\n", "\n") : text;
  };
  let current = options.text;
  let isReplacing = false;
  const view = new EditorView({
    parent,
    doc: toDocument(current),
    extensions: [
      EditorView.cspNonce.of(document.querySelector("script")?.nonce ?? ""),
      EditorState.lineSeparator.of("\n"),
      EditorView.clipboardInputFilter.of((text) => text.replaceAll("\r\n", "\n")),
      EditorState.readOnly.of(onChange === undefined),
      EditorView.contentAttributes.of({
        "aria-label": label,
        tabindex: "0",
        ...(!onChange && { inputmode: "none" }),
      }),
      theme,
      escapes,
      format === "hex" ? [] : [lineNumbers(), EditorView.lineWrapping],
      { json: json(), yaml: yaml(), text: [], hex: [] }[format],
      syntaxHighlighting(highlighting),
      onChange ? [history(), bracketMatching(), keymap.of(historyKeymap)] : [],
      search({ top: true }),
      keymap.of([...searchKeymap, ...defaultKeymap]),
      EditorView.updateListener.of(({ docChanged, state }) => {
        if (!docChanged || isReplacing) return;
        current = state.doc.sliceString(0, undefined, usesCrlf ? "\r\n" : "\n");
        onChange?.(current);
      }),
    ],
  });
  return {
    setText(text) {
      if (text === current) return;
      current = text;
      isReplacing = true;
      view.dispatch({ changes: { from: 0, to: view.state.doc.length, insert: toDocument(text) } });
      isReplacing = false;
    },
    focus: () => view.focus(),
    destroy: () => view.destroy(),
  };
}
