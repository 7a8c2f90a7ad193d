/** /login, /logout and /me: get and revoke a token, and find out what the caller may do. */

import {
  accessOf,
  bytesField,
  featuresOf,
  JsonFields,
  jsonReply,
  jsonResponse,
  ofRequest,
  parseJsonBody,
  route,
  schema,
} from "@kvorum/feature-kit";
import { tokenIndex } from "@kvorum/store";
import { auth } from "@kvorum/transport";
import { revokeToken } from "../data/peer-maintenance.ts";

export const login = route({
  id: "login",
  method: "POST",
  path: "/login",
  summary: "Exchange a user name and password for a Bearer token",
  query: {},
  body: schema.strictObject({ user: schema.string, password: schema.string }),
  responses: { 200: jsonResponse("The token", schema.object({ token: schema.string })) },
  isPublic: true,
  isAllowedReadOnly: true,
  async handle({ body, calls }) {
    const fields = new JsonFields(parseJsonBody(body), "").allow(["user", "password"]);
    const [name, password] = [fields.string("user"), fields.string("password")];
    if (name === undefined || password === undefined) throw fields.error("needs user and password");
    const { token } = await calls.call(auth.authenticate, { name, password });
    return jsonReply(200, { token });
  },
});

export const logout = route({
  id: "logout",
  method: "POST",
  path: "/logout",
  summary: "Revoke the token of this request",
  query: {},
  responses: {
    200: jsonResponse(
      "`stillValidOn` names the members that accept the token until it expires: Go members, unreachable members, and all members for a JWT",
      schema.object({ stillValidOn: schema.array(schema.string) }),
    ),
  },
  isAllowedReadOnly: true,
  isEssential: true,
  audit: () => ({ verb: "auth" }),
  async handle({ calls: { host, caller }, output }) {
    const token = caller.metadata?.find(([name]) => name === "token")?.[1];
    if (token === undefined) return jsonReply(200, { stillValidOn: [] });
    const members =
      tokenIndex(token) === null
        ? host.replica.members()
        : await output.budget.withRemoteSlot(() => revokeToken(host, token));
    return jsonReply(200, { stillValidOn: members.map(({ name, ID }) => name || ID.toString(16)) });
  },
});

export const me = route({
  id: "getMe",
  method: "GET",
  path: "/me",
  summary: "Describe the caller, their permissions and the enabled features",
  isEssential: true,
  query: {},
  responses: {
    200: jsonResponse(
      "The caller. `isRoot` is true if every operation is permitted. A permission without `to` is unbounded",
      schema.object({
        authEnabled: schema.boolean,
        readOnly: schema.boolean,
        features: schema.array(schema.string),
        user: schema.nullable(schema.string),
        isRoot: schema.boolean,
        roles: schema.array(schema.string),
        permissions: schema.array(
          schema.object(
            { read: schema.boolean, write: schema.boolean },
            { ...schema.bytes("from"), ...schema.bytes("to") },
          ),
        ),
      }),
    ),
  },
  audit: () => ({ verb: "read" }),
  async handle({ calls, isReadOnly }) {
    const access = await accessOf(calls);
    return jsonReply(200, {
      authEnabled: access !== null,
      readOnly: isReadOnly,
      features: featuresOf(calls.host).map(({ name }) => name),
      user: access?.user ?? null,
      isRoot: access?.isRoot ?? true,
      roles: access?.roles ?? [],
      permissions: (access?.permissions ?? []).map((permission) => {
        const { start, end } = ofRequest(permission);
        return {
          read: permission.read,
          write: permission.write,
          ...bytesField("from", start),
          ...(end && bytesField("to", end)),
        };
      }),
    });
  },
});
