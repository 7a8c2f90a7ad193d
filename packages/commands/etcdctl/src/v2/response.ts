/** Parses and prints `/v2/keys` responses. docs/spec/etcdctl-v2.md 4. */

import { jsonString, type Terminal } from "@kvorum/command-kit";
import { ExitCode, keyFailure } from "./failures.ts";
import type { HttpResponse } from "./http-client.ts";

export interface KeyNode {
  readonly key?: string;
  readonly value?: string;
  readonly dir?: boolean;
  readonly expiration?: string;
  readonly ttl?: number;
  readonly nodes?: readonly KeyNode[];
  readonly createdIndex?: number;
  readonly modifiedIndex?: number;
}

export interface KeyResponse {
  readonly action: string;
  readonly node: KeyNode;
  readonly prevNode?: KeyNode;
  /** The store's index, from the X-Etcd-Index response header. */
  readonly index: string;
}

/** @throws Failure if the server returned an error. */
export function readResponse(response: HttpResponse): KeyResponse {
  const { body, rejection } = parseResponse(response);
  if (rejection !== null) throw keyFailure(ExitCode.ServerError, rejection);
  const index = response.headers["x-etcd-index"];
  return { ...(body as unknown as KeyResponse), index: typeof index === "string" ? index : "0" };
}

/**
 * Parses the response body. `rejection` is the server's error message, or null if there is no error.
 */
export function parseResponse(response: HttpResponse): { body: object; rejection: string | null } {
  let body: { readonly [name: string]: unknown };
  try {
    body = JSON.parse(response.body) as typeof body;
  } catch {
    return { body: {}, rejection: `unexpected status code ${response.status}` };
  }
  const { errorCode, message, cause = "", index } = body;
  const isRejected = errorCode !== undefined;
  return { body, rejection: isRejected ? `${errorCode}: ${message} (${cause}) [${index}]` : null };
}

export function printResponse(terminal: Terminal, format: string, response: KeyResponse): void {
  const { action, node, prevNode } = response;
  switch (format) {
    case "simple":
      terminal.writeOut(
        action === "delete"
          ? `PrevNode.Value: ${prevNode?.value ?? ""}\n`
          : `${node.value ?? ""}\n`,
      );
      break;
    case "extended": {
      const lines = [
        `Key: ${node.key ?? ""}`,
        `Created-Index: ${node.createdIndex ?? 0}`,
        `Modified-Index: ${node.modifiedIndex ?? 0}`,
        ...(prevNode === undefined ? [] : [`PrevNode.Value: ${prevNode.value ?? ""}`]),
        `TTL: ${node.ttl ?? 0}`,
        `Index: ${response.index}`,
        ...(action === "delete" ? [] : ["", node.value ?? ""]),
      ];
      terminal.writeOut(`${lines.join("\n")}\n`);
      break;
    }
    case "json": {
      const previous = prevNode === undefined ? "null" : nodeJson(prevNode);
      const fields = [`"action":${jsonString(action)}`, `"node":${nodeJson(node)}`];
      terminal.writeOut(`{${fields.join(",")},"prevNode":${previous}}\n`);
      break;
    }
  }
}

function nodeJson(node: KeyNode): string {
  const nodes = node.nodes === undefined ? "null" : `[${node.nodes.map(nodeJson).join(",")}]`;
  return `{${[
    `"key":${jsonString(node.key ?? "")}`,
    ...(node.dir === true ? ['"dir":true'] : []),
    `"value":${jsonString(node.value ?? "")}`,
    `"nodes":${nodes}`,
    `"createdIndex":${node.createdIndex ?? 0}`,
    `"modifiedIndex":${node.modifiedIndex ?? 0}`,
    ...(node.expiration === undefined ? [] : [`"expiration":${jsonString(node.expiration)}`]),
    ...(node.ttl === undefined ? [] : [`"ttl":${node.ttl}`]),
  ].join(",")}}`;
}
