// Loaded into every Node.js process that emulates macOS on Linux. The process reports "darwin", loads
// Linux's addons in place of those for macOS, and gives LMDB the page size of Apple silicon.

const Module = require("node:module");

const PAGE_BYTES = 16_384;

const { _resolveFilename: resolveFilename } = Module;
Module._resolveFilename = (name, ...rest) =>
  resolveFilename(
    name
      .replace(/lmdb-darwin-(\w+)\/node\.(\w+)\.node/, "lmdb-linux-$1/node.$2.glibc.node")
      .replace(/bcrypt-darwin-(x64|arm64)/, "bcrypt-linux-$1-gnu"),
    ...rest,
  );

const { dlopen } = process;
process.dlopen = (module, file, ...rest) => {
  dlopen(module, file.replace("prebuilds/darwin-", "prebuilds/linux-"), ...rest);
  if (!file.includes("lmdb-linux")) return;
  const { Env } = module.exports;
  function LargePageEnv() {
    const env = new Env();
    const open = (options, ...flags) =>
      Env.prototype.open.call(env, { ...options, pageSize: PAGE_BYTES }, ...flags);
    return Object.defineProperty(env, "open", { value: open });
  }
  LargePageEnv.prototype = Env.prototype;
  module.exports.Env = LargePageEnv;
};

Object.defineProperty(process, "platform", { value: "darwin" });
