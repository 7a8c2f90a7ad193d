import assert from "node:assert/strict";
import { test } from "node:test";
import * as parameter from "./parameters.ts";
import { type Route, route } from "./route.ts";
import { Router } from "./router.ts";

const query = {
  prefix: parameter.bytes(""),
  keys: parameter.bytesList("", 2),
  ttl: parameter.duration(""),
  lease: parameter.leaseId(""),
  dryRun: parameter.boolean(""),
};

function routerWith(options: Partial<Route>): Router {
  const common = { id: "test", summary: "", responses: {}, handle: async () => null };
  return new Router([route({ ...common, method: "POST", path: "/r", query, ...options })]);
}

/** Returns the effective query string. */
function bind(body: string | Buffer, inUrl = "", options: Partial<Route> = {}): string {
  return routerWith(options).match("POST", "/r", inUrl).bind(Buffer.from(body)).queryString;
}

const strict = { rejectsInBody: "unknown" } as const;

test("a field of a JSON, URL-encoded or multipart body counts as if it were in the URL", async () => {
  const form = new FormData();
  form.set("ttl", "5");
  form.set("prefix", new Blob(["a b"], { type: "text/plain" }));
  const multipart = await new Response(form).text();
  const bodies = ['\ufeff{"ttl":5,"prefix":["a b"]}', "ttl=5&prefix=a+b\n", multipart];
  for (const body of bodies)
    assert.equal(bind(body, "dryRun=true", strict), "dryRun=true&ttl=5&prefix=a%20b", body);
  assert.equal(bind('{"keys":["a","b"],"dryRun":false}'), "keys=a&keys=b&dryRun=false");
});

test("a value from the body is exact, or is rejected", () => {
  assert.equal(bind("prefix=%ff%26=9% "), "prefix=%ff%26%3d9%25%20");
  assert.equal(bind('{"prefix":"é"}'), "prefix=%c3%a9");
  const inexact = ['{"lease":9007199254740993}', '{"prefix":"\\ud800"}', '{"prefix":{}}'];
  for (const body of [...inexact, Buffer.from('{"prefix":"é"}', "latin1")])
    assert.throws(() => bind(body), /(lease|prefix) must be/, String(body));
});

test("an invalid, repeated or contradictory value is rejected", () => {
  assert.throws(() => bind("ttl=never", "ttl=5"), /ttl must be/);
  assert.throws(() => bind("dryRun"), /dryRun must be/);
  assert.throws(() => bind("ttl=5&ttl=6"), /only once/);
  assert.throws(() => bind('{"keys":["a","b","c","d"]}'), /at most 2 times/);
  assert.throws(() => bind("prefix=ab", "prefix=a"), /prefix has different values/);
  assert.throws(() => bind('{"dryRun":false}', "dryRun=true"), /dryRun has different values/);
  assert.equal(bind('{"ttl":5400.5}', "ttl=1h30m500ms"), "ttl=1h30m500ms");
  assert.throws(() => bind("ttl=1h30"), /ttl must be/);
  assert.equal(bind('{"ttl":60,"prefix":"a"}', "ttl=1m&prefix=a"), "ttl=1m&prefix=a");
});

test("unset fields and other content are ignored", () => {
  const unset = ['{"ttl":null,"lease":"","keys":[]}', "ttl=&prefix="];
  const other = ["ping", "[1]", '"a&ttl=1"', '{"a":{"ttl":1},"toString":1}', "--x"];
  for (const body of [...unset, ...other]) assert.equal(bind(body, "ttl=5"), "ttl=5", body);
});

test("a deletion rejects other content, and does not drop an empty safeguard or bound", () => {
  const other = ["ping", "[1]", "7", "--x", "cas=", "prevValue=false", '{"a":{"dryRun":true}}'];
  for (const body of [...other, "{dryRun: true}", "dryRun=", '{"dryRun":""}'])
    assert.throws(() => bind(body, "", strict), { status: 400 }, body);
  assert.equal(bind("prefix=", "", strict), "prefix=");
  for (const body of ["\n", "{}", "null", '{"prefix":"","dryRun":null,"force":false}'])
    assert.equal(bind(body, "", strict), "", body);
});

test("a route rejects the fields that it lists", () => {
  const options = { rejectsInBody: ["token"] };
  assert.throws(() => bind('{"lease":"1f","token":7}', "", options), /"token"/);
  assert.equal(bind('{"lease":"1f","note":7}', "", options), "lease=1f");
});

test("a declared body holds no parameters, and a route without parameters reads no body", () => {
  assert.equal(bind("ttl=5", "", { body: "raw" }), "");
  assert.equal(routerWith({ query: {} }).match("POST", "/r", "").readsBody, false);
});

test("the body may hold the variable that replaces the end of the path", () => {
  const match = routerWith({ path: "/r/{key+}" }).match("POST", "/r", "");
  assert.deepEqual(match.bind(Buffer.from("key=a")).variables, [Buffer.from("a")]);
  assert.throws(() => match.bind(Buffer.alloc(0)), /the key is missing or empty/);
});

test("a synonym counts as its parameter only if it has one of that parameter's values", () => {
  const state = parameter.choice("", "passing", "critical");
  const options = { query: { state }, synonymsInBody: { status: "state" } };
  assert.equal(bind('{"Status":"critical"}', "", options), "state=critical");
  assert.equal(bind('{"status":"UP"}', "", options), "");
  assert.throws(() => bind("status=critical", "state=passing", options), /different values/);
});

test("the case of a field's name is ignored, except in a deletion", () => {
  assert.equal(bind('{"TTL":5,"DryRun":true}'), "ttl=5&dryRun=true");
  assert.throws(() => bind("Ttl=6", "ttl=5"), /ttl has different values/);
  assert.throws(() => bind('{"Token":7}', "", { rejectsInBody: ["token"] }), /"token"/);
  assert.throws(() => bind('{"Prefix":"a"}', "", strict), /"Prefix"/);
});

test("malformed JSON is rejected if it has a parameter, and is otherwise ignored", () => {
  const bodies = ['{"ttl":5', "'{ttl:5}'", "{'a': 1, 'TTL': 5}", '{\\"ttl\\":5}', '{"ttl":5,}'];
  for (const body of bodies) assert.throws(() => bind(body), /not valid JSON/, body);
  for (const body of ['{"note":"a "ttl" of 5"}', "{'maxttl': 5}", "note={ttl:5}"])
    assert.equal(bind(body), "", body);
});
