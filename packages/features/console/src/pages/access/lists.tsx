/** The tabs that list users and roles. */

import { KeyRound, Plus, ScanSearch, SearchX, Tags, Trash2, Users, X } from "lucide";
import { useState } from "preact/hooks";
import { canAdminister, me } from "../../api/session.ts";
import { setParams } from "../../navigation/router.ts";
import { visible } from "../../text/visible.ts";
import { Button } from "../../ui/button.tsx";
import { SearchField } from "../../ui/fields.tsx";
import { Menu } from "../../ui/menu.tsx";
import { SafeText } from "../../ui/safe-text.tsx";
import { EmptyState } from "../../ui/states.tsx";
import { Table } from "../../ui/table.tsx";
import { type DirectoryView, type Grant, holdersOf, type Subject, type User } from "./directory.ts";
import { PermissionList, RoleBadges } from "./labels.tsx";
import { ROOT } from "./permissions.ts";
import { addPermission, addRole, deleteRole, revokePermission } from "./role-dialogs.tsx";
import { addUser, changePassword, deleteUser, editRoles } from "./user-dialogs.tsx";

export function useNameFilter(label: string) {
  const [filter, setFilter] = useState("");
  return {
    matches: ({ name }: Subject) => name.toLowerCase().includes(filter.toLowerCase()),
    field: (
      <div class="access-filter">
        <SearchField label={label} value={filter} onValue={setFilter} />
      </div>
    ),
  };
}

const nameCell = ({ name }: Subject) => (
  <strong class="access-name">
    <SafeText text={name} maxLength={200} />
  </strong>
);

export function UserList({ view }: { view: DirectoryView }) {
  const { matches, field } = useNameFilter("Filter users");
  const empty =
    view.users.length > 0 ? (
      <EmptyState icon={SearchX} title="No matching users" />
    ) : (
      <EmptyState icon={Users} title="No users yet">
        Add a user for each application, and grant it a role with the permissions that it needs.
      </EmptyState>
    );
  return (
    <>
      <div class="row">
        {field}
        {canAdminister() && (
          <Button icon={Plus} onClick={() => addUser(view)}>
            Add user
          </Button>
        )}
      </div>
      <Table
        label="Users"
        rows={view.users.filter(matches)}
        rowKey={({ name }) => name}
        empty={empty}
        columns={[
          {
            header: "User",
            cell: (user) => (
              <>
                {nameCell(user)}
                {user.name === me().user && <span class="muted small"> · you</span>}
              </>
            ),
          },
          { header: "Roles", cell: ({ roles }) => <RoleBadges roles={roles} /> },
          {
            header: "Permissions",
            isSecondary: true,
            cell: ({ grants }) => <PermissionList permissions={grants} />,
          },
          {
            header: "Actions",
            isActions: true,
            cell: (user) => <UserActions view={view} user={user} />,
          },
        ]}
      />
    </>
  );
}

function UserActions({ view, user }: { view: DirectoryView; user: User }) {
  const mayChange = canAdminister();
  const isRequired = user.name === ROOT && me().authEnabled;
  return (
    <Menu
      label={`Actions for ${visible(user.name)}`}
      items={[
        mayChange && { title: "Edit roles", icon: Tags, run: () => editRoles(view, user.name) },
        mayChange && {
          title: "Change password",
          icon: KeyRound,
          run: () => changePassword(view, user.name),
        },
        {
          title: "Check a key",
          icon: ScanSearch,
          run: () => setParams({ tab: "check", user: user.name }),
        },
        mayChange &&
          !isRequired && {
            title: "Delete",
            icon: Trash2,
            isDanger: true,
            run: () => deleteUser(view, user.name),
          },
      ]}
    />
  );
}

export function RoleList({ view }: { view: DirectoryView }) {
  const { matches, field } = useNameFilter("Filter roles");
  const revokeButton = (grant: Grant) =>
    grant.stored === null ? (
      <span class="muted">and administration</span>
    ) : (
      canAdminister() && (
        <Button
          variant="ghost"
          isSmall
          icon={X}
          label={`Revoke the permission for ${visible(grant.from)}`}
          onClick={() => revokePermission(view, grant)}
        />
      )
    );
  return (
    <>
      <div class="row">
        {field}
        {canAdminister() && (
          <Button icon={Plus} onClick={() => addRole(view)}>
            Add role
          </Button>
        )}
      </div>
      <Table
        label="Roles"
        rows={view.roles.filter(matches)}
        rowKey={({ name }) => name}
        empty={<EmptyState icon={SearchX} title="No matching roles" />}
        columns={[
          { header: "Role", cell: nameCell },
          {
            header: "Permissions",
            cell: (role) =>
              role.grants.length === 0 && canAdminister() ? (
                <Button isSmall icon={Plus} onClick={() => addPermission(view, role.name)}>
                  Add permission
                </Button>
              ) : (
                <PermissionList permissions={role.grants} extra={revokeButton} />
              ),
          },
          {
            header: "Users",
            isSecondary: true,
            cell({ name }) {
              const holders = holdersOf(view, name);
              return holders.length === 0 ? (
                <span class="muted">No users</span>
              ) : (
                <SafeText text={holders.join(", ")} maxLength={120} />
              );
            },
          },
          canAdminister() && {
            header: "Actions",
            isActions: true,
            cell: (role) =>
              role.name !== ROOT && (
                <Menu
                  label={`Actions for ${visible(role.name)}`}
                  items={[
                    {
                      title: "Add permission",
                      icon: Plus,
                      run: () => addPermission(view, role.name),
                    },
                    {
                      title: "Delete",
                      icon: Trash2,
                      isDanger: true,
                      run: () => deleteRole(view, role.name),
                    },
                  ]}
                />
              ),
          },
        ]}
      />
    </>
  );
}
