/** Checks each frame byte by byte against the layout in RFC 9113 section 4.1 and 6. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { writeUint32 } from "@kvorum/base";
import { ascii, hex } from "../testing/frames.ts";
import { FrameWriter, writeFrameHeader } from "./frame-writer.ts";
import { BufferPool } from "./output-buffer.ts";
import { ErrorCode, MAX_INT31 } from "./protocol.ts";

function writer(onReady: () => void = () => {}): FrameWriter {
  return new FrameWriter({ pool: new BufferPool(), onReady, nowMs: 7 });
}

function written(write: (frames: FrameWriter) => void): Uint8Array {
  const frames = writer();
  write(frames);
  const { bytes, length } = frames.take();
  return bytes.slice(0, length);
}

/**
 * Returns each frame's 9-byte header in hex, and asserts that the concatenated payloads equal
 * `block`.
 */
function headersOf(bytes: Uint8Array, block: Uint8Array): string[] {
  const seen: string[] = [];
  let taken = 0;
  for (let at = 0; at < bytes.length;) {
    const length = bytes[at]! * 65_536 + bytes[at + 1]! * 256 + bytes[at + 2]!;
    seen.push(Buffer.from(bytes.subarray(at, at + 9)).toString("hex"));
    const payload = bytes.subarray(at + 9, at + 9 + length);
    assert.deepEqual(payload, block.subarray(taken, taken + length));
    taken += length;
    at += 9 + length;
  }
  assert.equal(taken, block.length);
  return seen;
}

test("writeFrameHeader() writes a 24-bit length and a 32-bit stream ID, and leaves adjacent bytes alone", () => {
  const bytes = new Uint8Array(11).fill(0xee);
  writeFrameHeader(bytes, 1, 0x12_3456, 0x78, 0x9a, 0x7bcd_ef01);
  assert.deepEqual(bytes, hex("ee 123456 78 9a 7bcdef01 ee"));
});

test("writeUint32() writes big-endian and returns the next offset", () => {
  const bytes = new Uint8Array(6);
  assert.equal(writeUint32(bytes, 1, 0xfedc_ba98), 5);
  assert.deepEqual(bytes, hex("00 fedcba98 00"));
});

test("preface() writes the 24-byte client preface", () => {
  const expected = ascii("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
  assert.deepEqual(
    written((frames) => frames.preface()),
    expected,
  );
});

test("control frames are encoded exactly, with no stray flags", () => {
  const cases: [(frames: FrameWriter) => void, string][] = [
    [(frames) => frames.settings([]), "000000 04 00 00000000"],
    [
      (frames) =>
        frames.settings([
          [3, 10_000],
          [0x1234, 0xffff_ffff],
        ]),
      "00000c 04 00 00000000 0003 00002710 1234 ffffffff",
    ],
    [(frames) => frames.reset(5, ErrorCode.CANCEL), "000004 03 00 00000005 00000008"],
    [(frames) => frames.windowUpdate(0, 1), "000004 08 00 00000000 00000001"],
    [(frames) => frames.windowUpdate(MAX_INT31, MAX_INT31), "000004 08 00 7fffffff 7fffffff"],
    [(frames) => frames.ping(0, hex("0102030405060708")), "000008 06 00 00000000 0102030405060708"],
    [(frames) => frames.ping(1, hex("fffefdfcfbfaf9f8")), "000008 06 01 00000000 fffefdfcfbfaf9f8"],
    [(frames) => frames.goaway(MAX_INT31, 0, ""), "000008 07 00 00000000 7fffffff 00000000"],
    [
      (frames) => frames.goaway(3, ErrorCode.ENHANCE_YOUR_CALM, "too_many"),
      "000010 07 00 00000000 00000003 0000000b 746f6f5f6d616e79",
    ],
    [(frames) => frames.header(0, 0, 1, 9), "000000 00 01 00000009"],
  ];
  for (const [write, expected] of cases) assert.deepEqual(written(write), hex(expected), expected);
});

test("goaway() masks its debug text to seven bits, one byte per character", () => {
  const bytes = written((frames) => frames.goaway(0, 0, "a\u00e9\u7f7f"));
  assert.deepEqual(bytes.subarray(17), hex("61 69 7f"));
  assert.equal(bytes[2], 11);
});

test("headers() writes a single HEADERS frame if the block fits", () => {
  for (const length of [0, 1, 16_383, 16_384]) {
    const block = new Uint8Array(length).fill(length);
    const size = length.toString(16).padStart(6, "0");
    const open = written((frames) => frames.headers(1, block, false));
    assert.deepEqual(headersOf(open, block), [`${size}010400000001`]);
    const ended = written((frames) => frames.headers(1, block, true));
    assert.deepEqual(headersOf(ended, block), [`${size}010500000001`]);
  }
});

test("headers() splits a longer block: END_STREAM on the first frame, END_HEADERS on the last", () => {
  const full = "004000";
  const cases: [number, string[]][] = [
    [16_385, [`${full}010100000007`, "000001090400000007"]],
    [32_768, [`${full}010100000007`, `${full}090400000007`]],
    [32_769, [`${full}010100000007`, `${full}090000000007`, "000001090400000007"]],
  ];
  for (const [length, expected] of cases) {
    const block = Uint8Array.from({ length }, (_, i) => i % 251);
    assert.deepEqual(
      headersOf(
        written((frames) => frames.headers(7, block, true)),
        block,
      ),
      expected,
    );
  }
  const block = new Uint8Array(16_385);
  const open = written((frames) => frames.headers(7, block, false));
  assert.equal(headersOf(open, block)[0], `${full}010000000007`);
});

test("headers() respects the peer's maximum frame size, and counts blocks instead of frames", () => {
  const frames = writer();
  frames.peerMaxFrameBytes = 20_000;
  const block = new Uint8Array(20_000);
  frames.headers(1, block, false);
  const whole = frames.take();
  assert.deepEqual(headersOf(whole.bytes.subarray(0, whole.length), block), ["004e20010400000001"]);
  frames.headers(3, new Uint8Array(50_000), false);
  assert.equal(frames.headersSent, 2);
  assert.equal(frames.dataFramesSent, 0);
});

test("frames stay contiguous when the output buffer grows", () => {
  const frames = writer();
  const one = hex("000004 08 00 00000001 00000002");
  for (let i = 0; i < 1000; i++) frames.windowUpdate(1, 2);
  const { bytes, length } = frames.take();
  assert.equal(length, 1000 * one.length);
  for (let at = 0; at < length; at += one.length) {
    assert.deepEqual(bytes.subarray(at, at + one.length), one);
  }
});

test("header() reserves space for the payload", () => {
  const frames = writer();
  frames.header(100_000, 0, 0, 1);
  assert.ok(frames.output.bytes.length >= 100_009);
});

test("onReady is called once until the output is taken", () => {
  let calls = 0;
  const frames = writer(() => calls++);
  assert.equal(calls, 0);
  frames.preface();
  frames.settings([]);
  assert.equal(calls, 1);
  frames.take();
  assert.equal(calls, 1);
  frames.reset(1, 0);
  frames.headers(1, new Uint8Array(1), false);
  assert.equal(calls, 2);
});

test("unflushedBytes includes taken output until the owner reports it as written", () => {
  const frames = writer();
  assert.deepEqual([frames.unflushedBytes, frames.progressMs], [0, 7]);
  frames.reset(1, 0);
  assert.equal(frames.unflushedBytes, 13);
  assert.equal(frames.take().length, 13);
  frames.settings([]);
  assert.deepEqual([frames.inFlightBytes, frames.unflushedBytes], [13, 22]);
  frames.take();
  assert.equal(frames.inFlightBytes, 22);
  frames.inFlightBytes -= 13;
  assert.equal(frames.unflushedBytes, 9);
});
