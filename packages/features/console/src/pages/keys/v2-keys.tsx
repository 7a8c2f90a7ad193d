/** A read-only view of the v2 store, one directory at a time. */

import { FileText, Folder, FolderOpen } from "lucide";
import { get } from "../../api/client.ts";
import { useResource } from "../../api/hooks.ts";
import { href, route } from "../../navigation/router.ts";
import { formatBytes, formatDuration } from "../../text/format.ts";
import { Badge } from "../../ui/badge.tsx";
import { Icon } from "../../ui/icon.tsx";
import { Card, Facts } from "../../ui/layout.tsx";
import { SafeText } from "../../ui/safe-text.tsx";
import { EmptyState, Loaded } from "../../ui/states.tsx";
import { Table } from "../../ui/table.tsx";
import { POLL_INTERVAL_MS } from "./data/limits.ts";
import { ancestorsOf } from "./data/location.ts";
import { ValuePanel } from "./detail/value-panel.tsx";

interface V2Node {
  readonly key: string;
  readonly isDirectory: boolean;
  readonly value?: string;
  readonly size: number;
  readonly createdIndex: number;
  readonly modifiedIndex: number;
  readonly ttl: number | null;
}

export interface V2Listing {
  readonly node: V2Node;
  readonly children: readonly V2Node[];
  readonly more: boolean;
}

const linkTo = (v2: string, after?: string) => href("keys", { v2, after });
const ttlText = ({ ttl }: V2Node) => (ttl === null ? "None" : formatDuration(1000 * ttl));
const nameOf = (key: string) => key.slice(key.lastIndexOf("/") + 1);

export function V2Keys({ path }: { path: string }) {
  const { after } = route.value.params;
  const listing = useResource(
    (signal) => get<V2Listing>("v2-keys", { key: path, after }, signal),
    [path, after],
    { refreshMs: POLL_INTERVAL_MS },
  );
  const ancestors = path === "/" ? [] : ancestorsOf(path, "/");
  const title = (
    <span class="detail-path">
      {ancestors.map((prefix, index) => (
        <a key={prefix} href={linkTo(prefix.slice(0, -1) || "/")}>
          <SafeText text={prefix.slice(ancestors[index - 1]?.length)} />
        </a>
      ))}
      <SafeText text={nameOf(path) || "/"} />
    </span>
  );
  return (
    <Card title={title} actions={<Badge>Read-only</Badge>}>
      <Loaded resource={listing}>
        {(data) => (data.node.isDirectory ? <Directory {...data} /> : <Value node={data.node} />)}
      </Loaded>
    </Card>
  );
}

function Value({ node }: { node: V2Node }) {
  return (
    <>
      <Facts
        items={[
          ["Modified index", node.modifiedIndex],
          ["Created index", node.createdIndex],
          ["Size", formatBytes(node.size)],
          ["Time to live", ttlText(node)],
        ]}
      />
      <ValuePanel key={node.key} entry={{ key: node.key, value: node.value ?? "" }} />
    </>
  );
}

function Directory({ node, children, more }: V2Listing) {
  return (
    <>
      <Table
        label="v2 keys"
        rows={children}
        rowKey={({ key }) => key}
        empty={<EmptyState icon={FolderOpen} title="This directory is empty" />}
        columns={[
          {
            header: "Name",
            cell: ({ key, isDirectory }) => (
              <a class="usage-name" href={linkTo(key)}>
                <Icon icon={isDirectory ? Folder : FileText} />
                <SafeText text={nameOf(key)} />
              </a>
            ),
          },
          {
            header: "Size",
            align: "right",
            cell: ({ isDirectory, size }) => !isDirectory && formatBytes(size),
          },
          { header: "Time to live", align: "right", cell: ttlText },
          {
            header: "Modified index",
            align: "right",
            isSecondary: true,
            cell: ({ modifiedIndex }) => modifiedIndex,
          },
        ]}
      />
      {more && <a href={linkTo(node.key, nameOf(children.at(-1)!.key))}>Next page</a>}
    </>
  );
}
