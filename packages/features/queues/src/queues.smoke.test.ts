import assert from "node:assert/strict";
import { test } from "node:test";
import { Queue } from "@kvorum/library";
import { runKvorum, startTestMember } from "@kvorum/testkit/features";

test("show counts each state, and retry moves a dead letter only with --apply", async (t) => {
  const { etcd, url } = await startTestMember(t);
  const kvorum = async (...words: string[]) => {
    const { exit, stdout, stderr } = await runKvorum([
      "queue",
      ...words,
      `--endpoints=${url}`,
      "--command-timeout=2m",
    ]);
    return `${exit} ${stdout}${stderr}`;
  };
  const queue = new Queue(etcd.namespace("app/"), "mails");
  for (const id of ["dead", "retried", "held", "waiting"]) await queue.push("s3cret", { id });
  await queue.push("s3cret", { delaySeconds: 3600 });
  for await (const item of queue.take({ ttlSeconds: 600 })) {
    if (item.id === "dead") await item.nack({ error: "bad\u001b address", retry: false });
    else if (item.id === "retried") await item.nack({ delaySeconds: 3600 });
    else {
      const shown = await kvorum("show", "app/mails");
      assert.match(shown, /^0 .*\n1 +1 +2 +1\n.*\ndead +1 +bad\\x1b address\n$/s);
      // A failed operation commits nothing, and leaves the item with its worker.
      await assert.rejects(item.ack({ do: [{ put: "k", value: "", lease: 1n }] }), {
        code: "LeaseNotFound",
      });
      assert.equal(await item.ack({ do: [{ put: "sent", value: item.id }] }), true);
      break;
    }
  }
  assert.equal(await etcd.get("app/sent"), "held");
  assert.match(await kvorum("retry", "app/mails", "dead"), /^0 .*Nothing was changed/s);
  assert.match(await kvorum("retry", "app/mails", "dead", "--apply"), /^0 Moved/);
  assert.match(await kvorum("retry", "app/mails", "dead"), /^1 .*no dead letter/);
  const json = JSON.parse((await kvorum("show", "app/mails", "-w", "json")).slice(2));
  assert.deepEqual(json, { waiting: 2, inProgress: 0, delayed: 2, dead: 0, deadLetters: [] });
  assert.match(await kvorum("show", "mails"), /has another name/);
});
