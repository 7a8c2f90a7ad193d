/** Counts the objects of a heap snapshot, grouped by what retains them. */

/** Maps a group, such as `#client.#leases <Lease>`, to its size. */
export type Census = Map<string, number>;

interface HeapSnapshot {
  readonly snapshot: {
    readonly meta: { node_fields: string[]; node_types: [string[]]; edge_types: [string[]] };
  };
  readonly nodes: number[];
  readonly edges: number[];
  readonly strings: string[];
}

interface Path {
  readonly labels: readonly string[];
  readonly text: string;
  readonly isIgnored: boolean;
}

const ROOT: Path = { labels: [], text: "", isIgnored: false };
/** A group is named after this many of the last names on its objects' shortest retaining path. */
const PATH_LENGTH = 3;
/** An object counts once more for each multiple of this size, so that a growing buffer shows. */
const BYTES_PER_COUNT = 16 << 10;
const EDGE_FIELDS = 3;

/** @param ignored - matches the paths whose objects, and what only they retain, are not counted. */
export function takeCensus(json: string, ignored: RegExp): Census {
  const { snapshot, nodes, edges, strings }: HeapSnapshot = JSON.parse(json);
  const {
    node_fields: fields,
    node_types: [nodeTypes],
    edge_types: [edgeTypes],
  } = snapshot.meta;
  const column = (name: string) => {
    const offset = fields.indexOf(name);
    return (node: number) => nodes[node * fields.length + offset]!;
  };
  const [typeOf, nameOf, sizeOf, edgeCountOf] = [
    column("type"),
    column("name"),
    column("self_size"),
    column("edge_count"),
  ];
  const textOf = (index: number) => strings[index]!.slice(0, 40).replace(/\d+/g, "N");
  const count = nodes.length / fields.length;
  const firstEdges = new Uint32Array(count + 1);
  for (let node = 0; node < count; node++)
    firstEdges[node + 1] = firstEdges[node]! + EDGE_FIELDS * edgeCountOf(node);

  const pathsByText = new Map<string, Path>();
  const extend = (parent: Path, label: string): Path => {
    // The elements of a linked list share one path.
    if (parent.labels.includes(label)) return parent;
    const labels = [...parent.labels.slice(1 - PATH_LENGTH), label];
    const text = labels.join(".");
    if (!pathsByText.has(text))
      pathsByText.set(text, { labels, text, isIgnored: ignored.test(text) });
    return pathsByText.get(text)!;
  };

  const census: Census = new Map();
  const paths = new Array<Path | undefined>(count).fill(undefined);
  paths[0] = ROOT;
  const queue = [0];
  for (const parent of queue) {
    for (let edge = firstEdges[parent]!; edge < firstEdges[parent + 1]!; edge += EDGE_FIELDS) {
      const kind = edgeTypes[edges[edge]!];
      const node = edges[edge + 2]! / fields.length;
      if (kind === "weak" || paths[node] !== undefined) continue;
      const type = nodeTypes[typeOf(node)];
      // V8 keeps compiling and discarding code.
      if (type === "code" || type === "object shape") continue;
      // A variable starts a new path, because the route to its scope differs between snapshots.
      let path: Path = kind === "context" ? ROOT : paths[parent]!;
      if (kind === "context" || kind === "property") path = extend(path, textOf(edges[edge + 1]!));
      if (path.isIgnored) continue;
      paths[node] = path;
      queue.push(node);
      // These belong to V8, like its table of strings.
      if (type === "hidden" || (path === ROOT && (type === "string" || type === "array"))) continue;
      const group = `${path.text} <${type === "object" || type === "native" ? textOf(nameOf(node)) : type}>`;
      census.set(group, (census.get(group) ?? 0) + 1 + Math.floor(sizeOf(node) / BYTES_PER_COUNT));
    }
  }
  // Most groups are one function or constant. Keeping them would double the drill's own heap.
  return new Map([...census].filter(([, size]) => size > 1));
}

/** Describes the groups that have grown by at least `minGrowth` between every two censuses, fastest first. */
export function growingGroups(censuses: readonly Census[], minGrowth: number): string[] {
  return [...censuses.at(-1)!.keys()]
    .map((group) => ({ group, sizes: censuses.map((census) => census.get(group) ?? 0) }))
    .filter(({ sizes }) => sizes.slice(1).every((size, i) => size - sizes[i]! >= minGrowth))
    .sort((a, b) => b.sizes.at(-1)! - b.sizes[0]! - (a.sizes.at(-1)! - a.sizes[0]!))
    .map(({ group, sizes }) => `${group}: ${sizes.join(", ")}`);
}
