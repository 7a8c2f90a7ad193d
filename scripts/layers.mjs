// The rules for imports between packages, and between the folders of the two largest packages.
// Packages are named by their path below packages/.

/** The groups of packages, lowest first. No package may import from a group above its own. */
const GROUPS = ["core", "client", "tooling", "features", "commands", "testing"];

const core = (...names) => names.map((name) => `core/${name}`);

/** The core packages other than `member` and `server`, which are built from them. */
const coreParts = core(
  ..."base proto raft store locks storage net http2 peer telemetry".split(" "),
);
const wholeCore = [...coreParts, "core/member", "core/server"];
const clients = ["client/transport", "client/library"];
const COMMAND_KIT = "tooling/command-kit";
const KUBERNETES_OBJECTS = "features/kubernetes/objects";
const KEY_FORMATS = "features/key-formats";
const commandBase = [...core("base", "proto", "net", "http2"), "client/transport", COMMAND_KIT];

/** A feature imports the kit, and never another feature. */
const feature = (...more) => ({
  imports: [...wholeCore, ...clients, "features/kit", COMMAND_KIT, ...more],
});
const features = {
  "features/access": feature("client/catalog", KEY_FORMATS),
  "features/audit": feature(),
  "features/backup": feature("tooling/offline", "tooling/archive", KEY_FORMATS),
  "features/console": {
    ...feature("client/catalog", KUBERNETES_OBJECTS, KEY_FORMATS),
    browser: true,
  },
  "features/discovery": feature("client/catalog"),
  "features/doctor": feature("tooling/connection", "tooling/offline"),
  "features/example": feature(),
  "features/history": feature(),
  "features/join": feature("tooling/offline"),
  "features/key-files": feature(KEY_FORMATS),
  "features/kubernetes": feature(KUBERNETES_OBJECTS),
  "features/limits": feature(),
  "features/plain-api": feature(),
  "features/pprof": feature(),
  "features/repair": feature("tooling/offline", "tooling/archive"),
  "features/queues": feature(),
  "features/schemas": feature(KEY_FORMATS),
  "features/setup": feature(),
  "features/space": feature(),
  "features/tracing": feature(),
};

/**
 * The packages that each package's product code may import. Tests may import any package.
 * - `pure` packages must not import `node:` modules or use clocks or randomness.
 * - `testOnly` packages are not part of a release.
 * - A `browser` package runs in a browser, except for its folder `member`.
 */
export const layers = {
  "core/base": { pure: true, imports: [] },
  "core/proto": { pure: true, imports: core("base") },
  "core/raft": { pure: true, imports: core("base", "proto") },
  "core/store": { pure: true, imports: core("base", "proto") },
  "core/locks": { pure: true, imports: core("base", "proto") },
  "core/storage": { imports: core("base", "proto", "store") },
  "core/net": { imports: core("base") },
  "core/telemetry": { imports: core("base") },
  "core/http2": { imports: core("base", "net") },
  "core/peer": { imports: core("base", "proto", "net") },
  "core/member": {
    imports: core("base", "proto", "raft", "store", "storage", "peer", "telemetry"),
  },
  "core/server": { imports: [...coreParts, "core/member"] },

  "client/catalog": { pure: true, imports: core("base") },
  "client/transport": { imports: core("base", "proto", "locks", "net", "http2") },
  "client/library": {
    imports: [...core("base", "proto", "locks", "net"), "client/transport", "client/catalog"],
  },

  [COMMAND_KIT]: { imports: core("base", "proto") },
  "tooling/connection": { imports: [...core("base", "net"), "client/transport", COMMAND_KIT] },
  "tooling/offline": {
    imports: [...core("base", "proto", "store", "storage", "telemetry", "member"), COMMAND_KIT],
  },
  "tooling/archive": {
    imports: [
      ...core("base", "proto", "store", "storage", "net", "member"),
      COMMAND_KIT,
      "tooling/offline",
    ],
  },

  [KUBERNETES_OBJECTS]: { imports: [] },
  [KEY_FORMATS]: { imports: ["core/base", KUBERNETES_OBJECTS], browser: true },
  "features/kit": {
    imports: [...wholeCore, ...clients, COMMAND_KIT, KEY_FORMATS, "tooling/connection"],
  },
  ...features,
  "features/registry": { imports: ["core/server", ...Object.keys(features)] },

  "commands/proxy": { imports: [...commandBase, "core/telemetry"] },
  "commands/etcdutl": {
    imports: [...commandBase, "core/store", "core/storage", "tooling/offline"],
  },
  "commands/etcdctl": {
    imports: [...commandBase, "tooling/connection", "tooling/offline", "commands/etcdutl"],
  },
  "commands/etcd": {
    imports: [
      ...wholeCore,
      ...commandBase,
      "commands/proxy",
      "features/registry",
      "features/pprof",
    ],
  },
  "commands/kvorum": {
    imports: [COMMAND_KIT, "features/kit", "features/registry", ...Object.keys(features)],
  },

  "testing/test-server": { imports: [...wholeCore, "client/library", "features/registry"] },
  "testing/testkit": { testOnly: true },
  "testing/library-tests": { testOnly: true },
  "testing/sim": { testOnly: true },
  "testing/bench": { testOnly: true },
  "testing/end-to-end": { testOnly: true },
};

/**
 * Yields the entries of a table such as `layers` that break the order of the groups. The table is
 * therefore unable to grant an exception.
 */
export function* groupOrderFindings(table) {
  const rankOf = (id) => GROUPS.indexOf(id.split("/")[0]);
  for (const [id, { imports = [], testOnly }] of Object.entries(table)) {
    if (rankOf(id) < 0) yield `${id} is in none of the groups: ${GROUPS.join(", ")}`;
    if (testOnly && !id.startsWith("testing/"))
      yield `${id} is test-only, so it belongs in testing`;
    for (const imported of imports) {
      if (rankOf(imported) > rankOf(id))
        yield `${id} may not import ${imported} from a higher group`;
    }
  }
}

/**
 * The folders of a package, lowest layer first. A file may import from its own folder and from
 * earlier folders. Top-level files wire the folders together. They may import from any folder, and
 * no folder may import a top-level file.
 */
export const folderLayers = {
  "core/member":
    "common disk log snapshots peers leadership background reads leases cluster divergence wiring",
  "core/server": `process config memory metrics auth tls cluster listeners redirects calls services
    http gateway v2 member extensions command`,
};
