import { signIn } from "../browser.ts";
import { ROOT } from "../console-cluster.ts";
import { type Context, rpc, type Scenarios } from "./scenario.ts";

const auth = (context: Context, method: string, body: object = {}) =>
  rpc(context, `auth/${method}`, body);

/** Adds a user and a role, both named after the run. */
async function addAccount(context: Context, tab: "users" | "roles"): Promise<void> {
  const { name, fixture } = context;
  await auth(context, "user/add", { name, password: "pw" });
  await auth(context, "role/add", { name });
  await auth(context, "role/grant", { name, perm: { key: btoa(name) } });
  // The dialog may have deleted them already.
  context.defer(() => fixture.fetch("POST", "rpc/auth/user/delete", { name }));
  context.defer(() => fixture.fetch("POST", "rpc/auth/role/delete", { role: name }));
  await context.visit(`access?tab=${tab}`);
}

async function fillPassword({ fill }: Context, label: string, password = "new"): Promise<void> {
  await fill(label, password);
  await fill("Repeat the password", password);
}

const deleteRole = (context: Context) => auth(context, "role/delete", { role: context.name });

const grantRole = (context: Context) => async () => {
  await auth(context, "user/grant", { user: context.name, role: context.name });
  return `This immediately affects ${context.name}.`;
};

/** Does nothing if auth is off. */
async function disableAuth({ fixture }: Context): Promise<void> {
  await fetch(`${fixture.member.clientUrl}/api/v1/rpc/auth/disable`, {
    method: "POST",
    headers: { Authorization: `Basic ${btoa(`${ROOT.name}:${ROOT.password}`)}` },
  });
}

async function addRoot(context: Context): Promise<void> {
  await auth(context, "user/add", ROOT);
  await auth(context, "user/grant", { user: ROOT.name, role: ROOT.name });
  context.defer(async () => {
    await disableAuth(context);
    await auth(context, "user/delete", { name: ROOT.name });
    await context.page.evaluate(() => sessionStorage.clear());
  });
}

export const accessScenarios: Scenarios = {
  async "enable-auth"(context) {
    await addRoot(context);
    await context.visit("access");
    await context.click("Enable authentication");
    await fillPassword(context, "Password of root", ROOT.password);
    return {
      async change() {
        await auth(context, "user/delete", { name: ROOT.name });
        await auth(context, "user/add", { name: ROOT.name, options: { no_password: true } });
        return "has no password and cannot get one";
      },
    };
  },
  async "disable-auth"(context) {
    await addRoot(context);
    await auth(context, "enable");
    await context.visit("access");
    await signIn(context.page, ROOT);
    await context.click("Disable authentication");
    await context.fill("Type disable to confirm", "disable");
    return { change: () => disableAuth(context).then(() => "Authentication is already off.") };
  },
  async "add-user"(context) {
    const { name, page, fixture } = context;
    await addAccount(context, "users");
    context.defer(() => fixture.fetch("POST", "rpc/auth/user/delete", { name: `new-${name}` }));
    await context.click("Add user");
    await context.fill("Name", `new-${name}`);
    await fillPassword(context, "Password");
    await page.getByRole("dialog").getByLabel(name, { exact: true }).check();
    return { change: () => deleteRole(context).then(() => /^Roles\s*root$/) };
  },
  async "edit-roles"(context) {
    const { name, page } = context;
    await addAccount(context, "users");
    await context.choose(name, "Edit roles");
    await page.getByRole("dialog").getByLabel(name, { exact: true }).check();
    return { change: () => deleteRole(context).then(() => /^Roles\s*root$/) };
  },
  async "change-password"(context) {
    const { name } = context;
    await addAccount(context, "users");
    await context.choose(name, "Change password");
    await fillPassword(context, "New password");
    return {
      async change() {
        await auth(context, "user/delete", { name });
        await auth(context, "user/add", { name, options: { no_password: true } });
        return "cannot get a password";
      },
    };
  },
  async "delete-user"(context) {
    const { name } = context;
    await addAccount(context, "users");
    await context.choose(name, "Delete");
    return { change: () => auth(context, "user/delete", { name }).then(() => "no longer exists") };
  },
  async "add-role"(context) {
    const { name, fixture } = context;
    context.defer(() => fixture.fetch("POST", "rpc/auth/role/delete", { role: name }));
    await context.visit("access?tab=roles");
    await context.click("Add role");
    await context.fill("Name", name);
    return { change: () => auth(context, "role/add", { name }).then(() => "already exists") };
  },
  async "delete-role"(context) {
    await addAccount(context, "roles");
    await context.choose(context.name, "Delete");
    return { change: grantRole(context) };
  },
  async "add-permission"(context) {
    await addAccount(context, "roles");
    await context.choose(context.name, "Add permission");
    await context.fill("Prefix", "app/");
    return { change: () => deleteRole(context).then(() => "no longer exists") };
  },
  async "revoke-permission"(context) {
    await addAccount(context, "roles");
    await context.click(`Revoke the permission for ${context.name}`);
    return { change: grantRole(context) };
  },
};
