/** Encodes objects as a Kubernetes API server stores them. */

import { fromBytes, toBytes } from "@kvorum/key-formats/bytes";

type Pairs = { readonly [name: string]: string };

function varint(value: number): number[] {
  return value < 128 ? [value] : [(value % 128) | 128, ...varint(Math.floor(value / 128))];
}

function field(number: number, ...parts: readonly (string | number[])[]): number[] {
  const bytes = parts.flatMap((part) => (typeof part === "string" ? [...toBytes(part)] : part));
  return [...varint(8 * number + 2), ...varint(bytes.length), ...bytes];
}

const map = (number: number, pairs: Pairs): number[] =>
  Object.entries(pairs).flatMap(([name, value]) => field(number, field(1, name), field(2, value)));

export function kubernetesObject(
  kind: string,
  name: string,
  labels: Pairs,
  data: Pairs = {},
): string {
  const metadata = field(
    1,
    field(1, name),
    field(3, "default"),
    field(5, "6f1c2b0e-8d43-4a57-9b1e-52c7a3d90f14"),
    field(8, [8, ...varint(1_767_225_600)]),
    map(11, labels),
  );
  const envelope = [
    ...field(1, field(1, "v1"), field(2, kind)),
    ...field(2, metadata, map(2, data)),
  ];
  return `k8s\0${fromBytes(Uint8Array.from(envelope))}`;
}
