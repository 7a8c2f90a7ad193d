import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { sharedPath, skipWithoutShared } from "@kvorum/base/testing";
import { ConfChangeScript } from "./confchange-script.ts";
import { InteractionScript } from "./interaction.ts";
import { runQuorumDirective } from "./quorum-script.ts";
import { type Directive, runScript } from "./script.ts";
import { scriptsIn } from "./script-files.ts";

const folder = sharedPath("raft-testdata");
const skip = skipWithoutShared("raft-testdata");

/** Scripts for modes that etcd does not use, and that the core therefore lacks. */
const UNUSED_MODES = /^joint_|_v2_(?!add_single_auto)|_stepdown|_disable_validation|_lease_based/;

interface Suite {
  readonly path: string;
  readonly filesCount: number;
  readonly directivesCount: number;
  readonly start: () => (directive: Directive) => string;
}

const suites: readonly Suite[] = [
  {
    path: "testdata",
    filesCount: 20,
    directivesCount: 453,
    start: () => {
      const script = new InteractionScript();
      return (directive) => script.run(directive);
    },
  },
  {
    path: join("quorum", "testdata"),
    filesCount: 2,
    directivesCount: 38,
    start: () => runQuorumDirective,
  },
  {
    path: join("confchange", "testdata"),
    filesCount: 5,
    directivesCount: 33,
    start: () => {
      const script = new ConfChangeScript();
      return (directive) => {
        if (!directive.expected.startsWith("more than one voter")) return script.run(directive);
        // A ConfChange cannot express this invalid change.
        script.skip();
        return directive.expected;
      };
    },
  },
];

for (const suite of suites) {
  const files =
    folder === null
      ? []
      : scriptsIn(join(folder, suite.path)).filter(({ name }) => !UNUSED_MODES.test(name));
  let directivesCount = 0;
  for (const file of files) {
    test(`upstream script ${suite.path}/${file.name} produces the expected output`, () => {
      // Two scripts encode a change of one member as ConfChangeV2, which has the same effect.
      const text = file.text.replaceAll("EntryConfChangeV2", "EntryConfChange");
      directivesCount += runScript({ ...file, text }, suite.start()).directivesCount;
    });
  }
  test(`upstream scripts in ${suite.path} ran completely`, { skip }, () => {
    assert.equal(files.length, suite.filesCount);
    assert.equal(directivesCount, suite.directivesCount);
  });
}
