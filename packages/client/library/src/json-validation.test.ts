import assert from "node:assert/strict";
import { test } from "node:test";
import { SmallEtcd } from "./testing/small-etcd.ts";

interface Limits {
  perMinute: number;
}

const isLimits = (value: unknown): value is Limits =>
  typeof (value as Limits | null)?.perMinute === "number";

/** Like Zod's, this schema's output omits unknown fields. */
const schema = {
  "~standard": {
    types: undefined as { input: Limits } | undefined,
    validate: (value: unknown) =>
      isLimits(value)
        ? { value: { perMinute: value.perMinute } }
        : { issues: [{ message: "expected a number", path: [{ key: "rates" }, 0] }] },
  },
};

const validators = {
  "a schema": [schema, /invalid: rates\.0: expected a number/],
  "a schema that is a function": [Object.assign(() => true, schema), /expected a number/],
  "a function": [isLimits, /the validator returned false/],
  "a function that throws": [
    (value: unknown) => isLimits(value) || assert.fail("no rate"),
    /invalid: no rate/,
  ],
  "a function that deletes unknown fields": [
    (value: unknown) => isLimits(value) && Reflect.deleteProperty(value, "burst"),
    /returned false/,
  ],
} as const;

for (const [name, [validator, message]] of Object.entries(validators)) {
  test(`json() validates reads and writes with ${name}, and keeps unknown fields`, async () => {
    const { store } = new SmallEtcd().connect();
    const limits = store.json<Limits>(validator);
    await store.put("k", '{"perMinute":1,"burst":5}');
    await limits.update("k", (old) => ({ ...old, perMinute: 2 }));
    await assert.rejects(limits.put("k", {} as Limits), { name: "TypeError", message });
    assert.equal(await store.get("k"), '{"perMinute":2,"burst":5}');
    await store.put("k", '{"perMinute":"many"}');
    await assert.rejects(limits.get("k"), { name: "ValueError", key: "k", message });
  });
}

test("json() validates a write as readers will see it", async () => {
  const dates = new SmallEtcd().connect().store.json((value) => value instanceof Date);
  await assert.rejects(dates.put("k", new Date(0)), /invalid/);
});

test("json() rejects validators that cannot report a failure", async () => {
  const { store } = new SmallEtcd().connect();
  const put = (validator: unknown) => store.json(validator as never).put("k", 1);
  const failLater = () => Promise.reject(new Error("late"));
  assert.throws(() => put({ type: "object" }), /a function or a Standard Schema/);
  await assert.rejects(put(failLater), /must be synchronous/);
  await assert.rejects(put({ "~standard": { validate: failLater } }), /must be synchronous/);
  await assert.rejects(
    put(() => ({ success: false })),
    /must return a boolean/,
  );
});
