import "./access.css";
import { ShieldCheck, ShieldOff, Tags, UserPlus } from "lucide";
import { useResource } from "../../api/hooks.ts";
import { canAdminister, me, refreshSession } from "../../api/session.ts";
import { useCommands } from "../../navigation/commands.ts";
import { route, setParams } from "../../navigation/router.ts";
import { Button } from "../../ui/button.tsx";
import { Card, Facts, PageHeader } from "../../ui/layout.tsx";
import { SafeText } from "../../ui/safe-text.tsx";
import { Loaded, Notice } from "../../ui/states.tsx";
import { Tabs } from "../../ui/tabs.tsx";
import { toastError } from "../../ui/toast.tsx";
import { disableAuth, enableAuth } from "./auth-switch.tsx";
import { Check } from "./check.tsx";
import { type DirectoryView, readDirectory } from "./directory.ts";
import { PermissionList, RoleBadges } from "./labels.tsx";
import { RoleList, UserList } from "./lists.tsx";
import { Matrix } from "./matrix.tsx";
import { addRole } from "./role-dialogs.tsx";
import { addUser } from "./user-dialogs.tsx";

const REFRESH_MS = 2000;
const TABS = ["users", "roles", "matrix", "check"] as const;

export const Page = () => (me().isRoot ? <Administration /> : <OwnAccess />);

function Administration() {
  const resource = useResource(readDirectory, [], { refreshMs: REFRESH_MS });
  const reload = () => {
    resource.reload();
    refreshSession().catch(toastError);
  };
  const view = resource.data && { ...resource.data, reload };
  const editable = canAdminister() ? view : undefined;
  useCommands(
    editable
      ? [
          { title: "Add a user", icon: UserPlus, run: () => addUser(editable) },
          { title: "Add a role", icon: Tags, run: () => addRole(editable) },
        ]
      : [],
  );
  const { authEnabled } = me();
  return (
    <>
      <PageHeader
        title="Access"
        description="Users have roles, and roles have permissions on keys."
        actions={
          editable &&
          authEnabled && (
            <Button icon={ShieldOff} onClick={() => disableAuth(editable)}>
              Disable authentication
            </Button>
          )
        }
      />
      {!authEnabled && (
        <Notice
          tone="warning"
          title="Authentication is off"
          actions={
            editable && (
              <Button icon={ShieldCheck} onClick={() => enableAuth(editable)}>
                Enable authentication
              </Button>
            )
          }
        >
          Every client that can connect has full access. Users and roles take effect once it is on.
        </Notice>
      )}
      <Loaded resource={resource}>{() => <DirectoryTabs view={view!} />}</Loaded>
    </>
  );
}

function DirectoryTabs({ view }: { view: DirectoryView }) {
  const tab = TABS.find((id) => id === route.value.params["tab"]) ?? "users";
  return (
    <>
      <Tabs
        label="View"
        tabs={[
          { id: "users", title: "Users", count: view.users.length },
          { id: "roles", title: "Roles", count: view.roles.length },
          { id: "matrix", title: "Matrix" },
          { id: "check", title: "Check a key" },
        ]}
        selected={tab}
        onSelect={(id) => setParams({ tab: id })}
      />
      {tab === "users" && <UserList view={view} />}
      {tab === "roles" && <RoleList view={view} />}
      {tab === "matrix" && <Matrix directory={view} />}
      {tab === "check" && <Check users={view.users} />}
    </>
  );
}

function OwnAccess() {
  const { user, roles, permissions } = me();
  return (
    <>
      <PageHeader
        title="Access"
        description="Only users with the root role can see and change other users."
      />
      <Card title="Your access">
        <Facts
          items={[
            ["User", <SafeText text={user!} />],
            ["Roles", <RoleBadges roles={roles} />],
          ]}
        />
        <PermissionList permissions={permissions} />
      </Card>
      <Check users={[{ name: user!, grants: permissions }]} />
    </>
  );
}
