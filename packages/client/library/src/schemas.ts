/** The runtime schemas of the options that several calls share, and of the key-value calls. */

import { aliased, type Mistake, must, type Rule, type Schema, tuning } from "@kvorum/base/options";

export const signalRule: Rule = tuning(
  {
    expected: "an AbortSignal",
    accepts: (value) => typeof (value as AbortSignal).addEventListener === "function",
  },
  "abortSignal",
);

export const leaseRule: Rule = {
  expected: "a lease or its ID (a bigint)",
  accepts: (value) => typeof value === "bigint" || typeof Object(value).id === "bigint",
  aliases: ["leaseId"],
};

export const ttlNames = ["ttl", "ttlMs", "ex", "px", "expire", "expires", "expiresIn"] as const;
export const ttlRule: Rule = aliased(must.positive, ...ttlNames);

export const callRules = {
  signal: signalRule,
  timeoutMs: tuning(must.number, "timeout", "deadline"),
} as const;

/** For calls that take only `signal` and `timeoutMs`. */
export const callSchema: Schema = { options: callRules };

export const rangeNames = [
  "prefix",
  "withPrefix",
  "isPrefix",
  "recursive",
  "rangeEnd",
  "range",
  "fromKey",
  "to",
  "end",
] as const;
const revisionNames = ["rev", "atRevision", "modRevision"] as const;
const previousNames = ["prevKv", "prev", "getPrevious", "withPrevious"] as const;
const conditionNames = ["if", "version", "prevValue", "prevIndex", "modRevision", "cas"] as const;

export const previousRule: Rule = aliased(must.boolean, ...previousNames);

/** Detects a Lease that was passed instead of the options object, by its `id` property. */
export const leaseAsOptions: Mistake = [["id"], "pass a lease as { lease }"];

const codecMistake: Mistake = [
  ["json", "encoding", "codec", "buffer"],
  "choose the format with json(), bytes() or values()",
];
const previousMistake: Mistake = [
  ["previous", ...previousNames],
  "use a transaction() operation with { previous: true }",
];
const rangeAsOption: Mistake = [rangeNames, 'pass a range such as { prefix: "p/" } first'];

const readRules = {
  ...callRules,
  revision: aliased(must.count, ...revisionNames),
  serializable: tuning(must.boolean, "consistency"),
} as const;

export const getSchema: Schema = {
  options: readRules,
  mistakes: [[rangeNames, 'use getAll({ prefix: "p/" })'], codecMistake],
};

const filterRules = {
  minRevision: aliased(must.count, "minModRevision"),
  maxRevision: aliased(must.count, "maxModRevision"),
  minCreateRevision: must.count,
  maxCreateRevision: must.count,
} as const;
export const filterNames = [...Object.keys(filterRules), "minModRevision", "maxModRevision"];
export const sortNames = [
  "sortBy",
  "sortOrder",
  "sortTarget",
  "order",
  "orderBy",
  "reverse",
  "desc",
];

export const listSchema: Schema = {
  options: {
    ...readRules,
    ...filterRules,
    limit: aliased(must.count, "max", "take", "pageSize"),
    sort: aliased(must.object, ...sortNames),
    keysOnly: tuning(must.boolean, "keys"),
  },
  mistakes: [
    rangeAsOption,
    codecMistake,
    [["from", "offset", "skip", "cursor", "after"], "start the range at a key with { from }"],
    [["countOnly"], "use count()"],
  ],
};

export const sortSchema: Schema = {
  options: {
    by: aliased(must.oneOf("key", "value", "version", "createRevision", "revision"), "target"),
    order: aliased(must.oneOf("ascending", "descending"), "direction", "dir", "desc", "descending"),
  },
};

export const scanSchema: Schema = {
  options: {
    ...readRules,
    pageSize: tuning(must.count, "batchSize"),
    keysOnly: tuning(must.boolean, "keys"),
  },
  mistakes: [
    rangeAsOption,
    codecMistake,
    [["limit"], 'break out of the loop to stop early; "pageSize" sets the size of each request'],
    [["sort", ...sortNames, ...filterNames], "use list() to sort or filter"],
  ],
};

export const countSchema: Schema = {
  options: readRules,
  mistakes: [rangeAsOption, [filterNames, "use list() to filter"]],
};

const writeRules = { ...callRules, lease: leaseRule, ttlSeconds: ttlRule } as const;
const writeMistakes: readonly Mistake[] = [
  leaseAsOptions,
  previousMistake,
  codecMistake,
  [["ignoreLease", "keepTtl", "ignoreValue"], "use update(), which keeps the lease of the key"],
];
const createNames = ["nx", "ifNotExists", "prevExist", "exists", "overwrite"];

export const putSchema: Schema = {
  options: writeRules,
  mistakes: [
    ...writeMistakes,
    [createNames, "use create() or transaction()"],
    [["revision", "xx", ...conditionNames], "use replace() or transaction()"],
  ],
};

export const createSchema: Schema = {
  options: writeRules,
  mistakes: [...writeMistakes, [["revision", ...conditionNames], "use transaction()"]],
};

export const replaceSchema: Schema = {
  options: { ...writeRules, revision: aliased(must.count, ...revisionNames) },
  mistakes: [...writeMistakes, [["if", "version", "prevValue"], "use transaction()"]],
};

const conditionalDelete: Mistake = [
  ["revision", "value", ...conditionNames],
  "use transaction() for a conditional delete",
];

export const deleteSchema: Schema = {
  options: callRules,
  mistakes: [[rangeNames, 'use deleteAll({ prefix: "p/" })'], previousMistake, conditionalDelete],
};

export const deleteAllSchema: Schema = {
  options: callRules,
  mistakes: [
    rangeAsOption,
    previousMistake,
    conditionalDelete,
    [["from", "key", "keys"], "pass the range first"],
    [["namespace"], "call namespace() first"],
    [
      ["limit", "dryRun", "except", "exclude", "filter", "only", ...filterNames],
      "deleteAll() always deletes the whole range",
    ],
  ],
};

/** For update(), atomically() and transaction(). */
export const compoundSchema: Schema = {
  options: callRules,
  mistakes: [
    [["lease", "ttlSeconds", ...ttlNames], "attach a lease to each put, as { lease }"],
    [["if", "do", "else"], "put it in the first argument of transaction()"],
  ],
};

export const atomicPutSchema: Schema = {
  options: { lease: leaseRule },
  mistakes: [leaseAsOptions, [["ttlSeconds", ...ttlNames], "grant a lease and pass { lease }"]],
};

export const startRevisionRule: Rule = aliased(
  must.count,
  "startRevision",
  "revision",
  "rev",
  "fromRevision",
  "since",
  "waitIndex",
);

export const watchSchema: Schema = {
  options: {
    signal: signalRule,
    from: startRevisionRule,
    previous: previousRule,
    only: aliased(must.oneOf("put", "delete"), "filter", "filters", "type", "noPut", "noDelete"),
  },
  mistakes: [[rangeNames, 'pass a range first, as in watch({ prefix: "p/" })'], codecMistake],
};

export const grantSchema: Schema = {
  options: callRules,
  mistakes: [
    [
      ["keepAlive", "autoKeepAlive", "renew", "autoRenew"],
      "a lease always renews itself; use put(key, value, { ttlSeconds }) for a key that expires",
    ],
    [["id"], "use raw.lease.grant() to choose the ID"],
  ],
};

export const leaseInfoSchema: Schema = {
  options: { ...callRules, keys: aliased(must.boolean, "withKeys", "attachedKeys") },
};
