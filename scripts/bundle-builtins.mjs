// Loads Node's larger built-in modules on first use instead of at startup: a member without TLS never
// needs `tls`, for example. This saves about 25 ms of CPU time per command (docs/decisions/0007).

import { createRequire } from "node:module";

const require = createRequire(import.meta.url);

/** Node.js loads these before it runs any script. */
const always = new Set(["buffer", "events", "fs", "module", "path", "process", "timers", "url"]);

/** An esbuild plugin. */
export const lazyBuiltins = {
  name: "lazy-builtins",
  setup(build) {
    build.onResolve({ filter: /^(node:)?[a-z_]+(\/[a-z]+)?$/ }, ({ path, kind, namespace }) => {
      const name = path.replace(/^node:/, "");
      const isLazy =
        kind === "import-statement" && namespace === "file" && !always.has(name) && isBuiltin(name);
      return isLazy ? { path: name, namespace: "builtin" } : null;
    });
    build.onResolve({ filter: /./, namespace: "builtin" }, ({ path }) => ({
      path,
      external: true,
    }));
    build.onLoad({ filter: /./, namespace: "builtin" }, ({ path }) => ({
      contents: `
        let loaded;
        const load = () => (loaded ??= require("node:${path}"));
        module.exports = {
          ${Object.keys(require(`node:${path}`))
            .filter((name) => name !== "default")
            .map((name) => `get ${name}() { return load().${name}; },`)
            .join("\n")}
        };`,
      loader: "js",
    }));
  },
};

function isBuiltin(name) {
  return require("node:module").isBuiltin(`node:${name}`);
}
