/**
 * Checks exported traces with a collector built on `@grpc/grpc-js` and an independent protobuf
 * library.
 */

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import {
  type GrpcObject,
  loadPackageDefinition,
  type Metadata,
  Server,
  ServerCredentials,
  type ServiceClientConstructor,
} from "@grpc/grpc-js";
import { loadSync } from "@grpc/proto-loader";
import { freePorts, MemberProcess, serverUnderTest, TemporaryDirectory } from "@kvorum/testkit";

/**
 * The subset of OpenTelemetry's messages that the tests inspect, with the original field numbers.
 */
const schema = `syntax = "proto3";
package opentelemetry.proto.collector.trace.v1;
service TraceService { rpc Export(Request) returns (Response); }
message Request { repeated ResourceSpans resource_spans = 1; }
message Response {}
message ResourceSpans { Resource resource = 1; repeated ScopeSpans scope_spans = 2; }
message Resource { repeated KeyValue attributes = 1; }
message ScopeSpans { repeated Span spans = 2; }
message KeyValue { string key = 1; AnyValue value = 2; }
message AnyValue { string string_value = 1; int64 int_value = 3; }
message Span {
  bytes trace_id = 1;
  bytes span_id = 2;
  bytes parent_span_id = 4;
  string name = 5;
  int32 kind = 6;
  fixed64 start_time_unix_nano = 7;
  fixed64 end_time_unix_nano = 8;
}`;

interface Span {
  readonly trace_id: Buffer;
  readonly span_id: Buffer;
  readonly parent_span_id: Buffer;
  readonly name: string;
  readonly start_time_unix_nano: string;
  readonly end_time_unix_nano: string;
}

interface ExportRequest {
  readonly metadata: Metadata;
  readonly resource_spans: readonly {
    readonly resource: {
      readonly attributes: readonly { key: string; value: { string_value: string } }[];
    };
    readonly scope_spans: readonly { readonly spans: readonly Span[] }[];
  }[];
}

// The members inherit these variables.
process.env["OTEL_EXPORTER_OTLP_HEADERS"] = "Authorization=Bearer%20s3cret,Bearer s3cret";
process.env["OTEL_RESOURCE_ATTRIBUTES"] = "zone=a,service.name=other,service.instance.id=other";

const command = serverUnderTest();
const skip = typeof command === "string" ? command : command.isKvorum ? false : "not Kvorum";

async function collector(t: TestContext): Promise<{ port: number; requests: ExportRequest[] }> {
  const directory = TemporaryDirectory.create({ name: "collector", parent: null });
  t.after(() => directory.remove());
  const file = join(directory.path, "otlp.proto");
  writeFileSync(file, schema);
  const packages = loadPackageDefinition(loadSync(file, { keepCase: true, longs: String }));
  const { trace } = (packages["opentelemetry"] as { proto: { collector: GrpcObject } }).proto
    .collector;
  const service = (trace as { v1: { TraceService: ServiceClientConstructor } }).v1.TraceService;
  const requests: ExportRequest[] = [];
  const server = new Server();
  server.addService(service.service, {
    Export: (
      call: { request: ExportRequest; metadata: Metadata },
      respond: (error: null, value: object) => void,
    ) => {
      requests.push({ ...call.request, metadata: call.metadata });
      respond(null, {});
    },
  });
  t.after(() => server.forceShutdown());
  const port = await new Promise<number>((resolve, reject) => {
    server.bindAsync("127.0.0.1:0", ServerCredentials.createInsecure(), (error, bound) => {
      if (error === null) resolve(bound);
      else reject(error);
    });
  });
  return { port, requests };
}

async function tracedMember(t: TestContext, port: number): Promise<MemberProcess> {
  assert.ok(typeof command !== "string");
  const member = await MemberProcess.start({
    command,
    flags: [
      "--enable-distributed-tracing",
      `--distributed-tracing-address=127.0.0.1:${port}`,
      "--distributed-tracing-service-name=store",
      "--distributed-tracing-instance-id=one",
    ],
  });
  t.after(() => member.dispose());
  return member;
}

async function put(member: MemberProcess, flags: string): Promise<void> {
  const response = await fetch(`${member.clientUrl}/v3/kv/put`, {
    method: "POST",
    headers: {
      "Grpc-Metadata-Traceparent": `00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-${flags}`,
    },
    body: JSON.stringify({ key: "YQ==", value: "Yg==" }),
  });
  assert.equal(response.status, 200, await response.text());
}

test("a put gets a child span of the caller's, with nested spans from propose to apply", {
  skip,
}, async (t) => {
  const { port, requests } = await collector(t);
  const member = await tracedMember(t, port);
  await put(member, "00");
  await put(member, "01");
  await member.stop();

  const [{ resource, scope_spans: scopes }] = requests.flatMap((one) => one.resource_spans) as [
    ExportRequest["resource_spans"][0],
  ];
  const attributes = new Map(
    resource.attributes.map(({ key, value }) => [key, value.string_value]),
  );
  assert.equal(attributes.get("service.name"), "store");
  assert.equal(attributes.get("service.instance.id"), "one");
  assert.equal(attributes.get("zone"), "a");
  assert.deepEqual(requests[0]!.metadata.get("authorization"), ["Bearer s3cret"]);
  assert.match(member.output, /skipped a malformed entry/);
  assert.doesNotMatch(member.output, /s3cret/);

  const spans = new Map(scopes.flatMap((scope) => scope.spans).map((span) => [span.name, span]));
  const call = spans.get("etcdserverpb.KV/Put")!;
  assert.equal(call.parent_span_id.toString("hex"), "00f067aa0ba902b7");
  const parts = ["propose", "wal_fsync", "commit", "apply"];
  assert.deepEqual([...spans.keys()].sort(), [call.name, ...parts].sort());
  for (const span of spans.values()) {
    assert.equal(span.trace_id.toString("hex"), "4bf92f3577b34da6a3ce929d0e0e4736");
    assert.ok(BigInt(span.start_time_unix_nano) <= BigInt(span.end_time_unix_nano), span.name);
    if (span !== call) assert.deepEqual(span.parent_span_id, call.span_id, span.name);
  }
});

test("a member serves and shuts down normally if its collector is unreachable", {
  skip,
}, async (t) => {
  const [port] = await freePorts(1);
  const member = await tracedMember(t, port!);
  await put(member, "01");
  const { signal } = await member.stop();
  assert.notEqual(signal, "SIGKILL");
});
