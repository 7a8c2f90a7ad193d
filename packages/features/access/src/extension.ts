import type { Extension } from "@kvorum/server/extension";

export const CERTIFICATE_USERS_CALL = "/kvorum.Access/CertificateUsers";

/** Reports the users that have no password, which etcd's API does not reveal. */
export const access: Extension = {
  name: "access",
  flags: {},
  isEnabled: () => true,
  load: async () => ({
    start: (host) =>
      host.serveAdminCall(CERTIFICATE_USERS_CALL, async () => {
        const error = await host.replica.readIndex();
        if (error !== null) throw error;
        return { users: host.replica.usersWithoutPassword() };
      }),
  }),
};
