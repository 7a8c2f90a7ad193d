import assert from "node:assert/strict";
import { test } from "node:test";
import type { Command } from "./command.ts";
import { completionResponse } from "./completion.ts";
import { bool, text } from "./flag-kinds.ts";

const format = { ...text("write-out", "format"), shorthand: "w", choices: ["json", "simple"] };
const root: Command = {
  name: "tool",
  summary: "",
  subcommands: [
    { name: "get", summary: "Gets", flags: [bool("prefix", "All")] },
    { name: "script", summary: "Prints", choices: ["bash", "zsh"] },
    { name: "secret", summary: "", isHidden: true },
  ],
};

test("completionResponse() offers commands, flags and flag values", () => {
  for (const [line, expected] of [
    ["", ["get\tGets", "script\tPrints", ":4"]],
    ["--cert x g", ["get\tGets", ":4"]],
    ["get --p", ["--prefix\tAll", ":4"]],
    ["get --nothing", [":4"]],
    ["get ", [":0"]],
    ["get -- --p", [":0"]],
    ["-w ", ["json", "simple", ":4"]],
    ["get --write-out=j", ["json", ":4"]],
    ["-w=s", ["simple", ":4"]],
    ["--cert ", [":0"]],
    ["--cert=a", [":0"]],
    ["script ", ["bash", "zsh", ":4"]],
    ["script bash ", [":0"]],
  ] as const) {
    const response = completionResponse(root, line.split(" "), [format, text("cert", "file")]);
    assert.equal(response, `${expected.join("\n")}\n`, line);
  }
});
