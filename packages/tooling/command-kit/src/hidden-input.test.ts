import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import { test } from "node:test";
import { HiddenInput, type Keyboard } from "./hidden-input.ts";

class ScriptedKeyboard extends EventEmitter implements Keyboard {
  isRaw = false;

  setRawMode(isRaw: boolean): void {
    this.isRaw = isRaw;
  }

  resume(): void {}

  pause(): void {}

  type(text: string): void {
    this.emit("data", Buffer.from(text));
  }
}

test("lines typed ahead are returned to successive prompts in order", async () => {
  const keyboard = new ScriptedKeyboard();
  const input = new HiddenInput(keyboard);
  const questions: boolean[] = [];
  const showPrompt = () => questions.push(keyboard.isRaw);
  const first = input.readLine(showPrompt);
  keyboard.type("secr\u00e4\u007fe");
  keyboard.type("t\rsecond\rth");
  assert.equal(await first, "secret");
  assert.equal(await input.readLine(showPrompt), "second");
  assert.equal(keyboard.isRaw, false);
  const third = input.readLine(showPrompt);
  keyboard.type("ird\n\u0004");
  assert.equal(await third, "third");
  assert.equal(await input.readLine(showPrompt), null);
  assert.deepEqual(questions, [true, true, true, true], "input is never echoed");
});
