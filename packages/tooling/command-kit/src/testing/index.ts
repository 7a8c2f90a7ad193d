export { CapturedTerminal } from "./captured-terminal.ts";
export { rendered } from "./rendered.ts";
export { ScriptedTerminal } from "./scripted-terminal.ts";
