export { CapturedTerminal } from "./captured-terminal.ts";
export { ScriptedTerminal } from "./scripted-terminal.ts";
