// License notices for the code that is compiled into the native addons. The addons' npm packages
// contain only their own licenses. Compare this file with their sources when you upgrade an addon.

import { readFileSync } from "node:fs";
import { installed } from "../licenses.mjs";

/** A title, and then the files in node_modules that hold the notice. */
const FILES = [
  [
    "LMDB, in lmdb",
    "lmdb/dependencies/lmdb/libraries/liblmdb/COPYRIGHT",
    "lmdb/dependencies/lmdb/libraries/liblmdb/LICENSE",
  ],
  ["LZ4, in lmdb", "lmdb/dependencies/lz4/lib/LICENSE"],
  ["node-addon-api, in lmdb and koffi", "koffi/vendor/node-addon-api/LICENSE.md"],
];

/** No npm package has the sources of these libraries. */
const RUST_LIBRARIES = `Libraries in @node-rs/bcrypt

The Rust standard library and the crates base64, blowfish, rand and zeroize are used under the
Apache License 2.0, whose text is in Kvorum's LICENSE file. The notice of the crate bcrypt is in the
package @node-rs/bcrypt. The following libraries are used under the MIT license:

napi-rs: Copyright (c) 2020-present LongYinan
mimalloc: Copyright (c) 2018-2025 Microsoft Corporation, Daan Leijen
mimalloc's Rust bindings: Copyright 2019 Octavian Oncescu`;

const read = (path) => readFileSync(installed(path), "utf8");

export function addonNotices() {
  const mit = read("@node-rs/bcrypt/LICENSE");
  return [
    ...FILES.map(([title, ...paths]) => [title, ...paths.map(read)].join("\n\n")),
    `${RUST_LIBRARIES}\n\n${mit.slice(mit.indexOf("Permission is hereby granted"))}`,
  ];
}
