import assert from "node:assert/strict";
import { test } from "node:test";
import { addressHex, addressRecord } from "./records.ts";

test("an address record has the same bytes for every spelling of the address", () => {
  for (const [address, hex] of [
    ["::2:3:4:5:6:7:8", "00000002000300040005000600070008"],
    ["1:2:3:4:5:6:7::", "00010002000300040005000600070000"],
    ["1:2:3::5:6:7:8", "00010002000300000005000600070008"],
    ["::2:3:4:5:6:1.2.3.4", "00000002000300040005000601020304"],
    ["::FFFF:1.2.3.4", "00000000000000000000ffff01020304"],
    ["fd00::", "fd000000000000000000000000000000"],
    ["::", "00000000000000000000000000000000"],
    ["1.2.3.4", "01020304"],
  ] as const)
    assert.equal(addressHex(addressRecord(address, 0)), hex, address);
});
