import { FolderTree } from "lucide";
import { get } from "../../api/client.ts";
import { useResource } from "../../api/hooks.ts";
import type { RangePage } from "../../api/types.ts";
import { PageHeader } from "../../ui/layout.tsx";
import { SafeText } from "../../ui/safe-text.tsx";
import { EmptyState, Loaded } from "../../ui/states.tsx";
import { Table } from "../../ui/table.tsx";

export function Page() {
  const keys = useResource(
    (signal) => get<RangePage>("range", { permitted: true, values: false }, signal),
    [],
  );
  return (
    <>
      <PageHeader title="Keys" description="The first 100 keys." />
      <Loaded resource={keys}>
        {({ entries }) => (
          <Table
            label="Keys"
            rows={entries}
            rowKey={({ key }) => key}
            columns={[
              { header: "Key", cell: ({ key }) => <SafeText text={key} /> },
              { header: "Revision", align: "right", cell: ({ revision }) => revision },
            ]}
            empty={<EmptyState icon={FolderTree} title="No keys yet" />}
          />
        )}
      </Loaded>
    </>
  );
}
