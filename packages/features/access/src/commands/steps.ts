/** Describes and carries out the steps of a plan. */

import { auth, type Client } from "@kvorum/transport";
import { rangeFields } from "../format-file.ts";
import { ACCESS_NAMES } from "../model.ts";
import type { Step } from "../plan.ts";

export function stepJson(step: Step): object {
  if (!("permission" in step)) return step;
  return {
    ...step,
    permission: { access: step.permission.access, ...rangeFields(step.permission) },
  };
}

export function stepText(step: Step): string {
  if ("permission" in step) {
    const keys = Object.entries(rangeFields(step.permission)).map(
      ([name, text]) => `${name} ${JSON.stringify(text)}`,
    );
    return `role ${step.role}: ${step.action} ${step.permission.access} on ${keys.join(" ")}`;
  }
  if (!("user" in step)) return `${step.action} ${step.role}`;
  if ("role" in step) return `user ${step.user}: ${step.action} ${step.role}`;
  return step.action === "set password"
    ? `user ${step.user}: set password`
    : `${step.action} ${step.user}`;
}

export function runStep(
  client: Client,
  step: Step,
  passwords: ReadonlyMap<string, string>,
): Promise<unknown> {
  const password = ("user" in step && passwords.get(step.user)) || "";
  switch (step.action) {
    case "add role":
      return client.unary(auth.roleAdd, { name: step.role });
    case "delete role":
      return client.unary(auth.roleDelete, { role: step.role });
    case "grant": {
      const { access, key, rangeEnd } = step.permission;
      const perm = { permType: ACCESS_NAMES.indexOf(access), key, rangeEnd };
      return client.unary(auth.roleGrantPermission, { name: step.role, perm });
    }
    case "revoke": {
      const { key, rangeEnd } = step.permission;
      return client.unary(auth.roleRevokePermission, { role: step.role, key, rangeEnd });
    }
    case "add user":
      return client.unary(auth.userAdd, {
        name: step.user,
        password,
        options: { noPassword: password === "" },
      });
    case "delete user":
      return client.unary(auth.userDelete, { name: step.user });
    case "set password":
      return client.unary(auth.userChangePassword, { name: step.user, password });
    case "grant role":
      return client.unary(auth.userGrantRole, { user: step.user, role: step.role });
    case "revoke role":
      return client.unary(auth.userRevokeRole, { name: step.user, role: step.role });
  }
}
