/**
 * The InternalRaftRequest field numbers of the requests that a log entry can carry. Shared by the
 * entry writer, the parser and metrics.
 */

export const RequestField = {
  NONE: 0,
  RANGE: 3,
  PUT: 4,
  DELETE_RANGE: 5,
  TXN: 6,
  COMPACTION: 7,
  LEASE_GRANT: 8,
  LEASE_REVOKE: 9,
  ALARM: 10,
  LEASE_CHECKPOINT: 11,
  CLUSTER_VERSION_SET: 1300,
  CLUSTER_MEMBER_ATTR_SET: 1301,
  DOWNGRADE_INFO_SET: 1302,
  DOWNGRADE_VERSION_TEST: 9900,
} as const;

/** Field numbers of Auth service requests, from ENABLE to ROLE_REVOKE_PERMISSION. */
export const AuthField = {
  ENABLE: 1000,
  DISABLE: 1011,
  AUTHENTICATE: 1012,
  STATUS: 1013,
  USER_ADD: 1100,
  USER_DELETE: 1101,
  USER_GET: 1102,
  USER_CHANGE_PASSWORD: 1103,
  USER_GRANT_ROLE: 1104,
  USER_REVOKE_ROLE: 1105,
  USER_LIST: 1106,
  ROLE_LIST: 1107,
  ROLE_ADD: 1200,
  ROLE_DELETE: 1201,
  ROLE_GET: 1202,
  ROLE_GRANT_PERMISSION: 1203,
  ROLE_REVOKE_PERMISSION: 1204,
} as const;

/** Field number of the header (id and caller) that accompanies every request. */
export const HEADER_FIELD = 100;

/** Request names used in metrics. */
export const operationNames: { readonly [field: number]: string } = {
  [RequestField.PUT]: "Put",
  [RequestField.DELETE_RANGE]: "DeleteRange",
  [RequestField.TXN]: "Txn",
  [RequestField.COMPACTION]: "Compaction",
  [RequestField.LEASE_GRANT]: "LeaseGrant",
  [RequestField.LEASE_REVOKE]: "LeaseRevoke",
  [RequestField.ALARM]: "Alarm",
  [RequestField.LEASE_CHECKPOINT]: "LeaseCheckpoint",
  [RequestField.CLUSTER_VERSION_SET]: "ClusterVersionSet",
  [RequestField.CLUSTER_MEMBER_ATTR_SET]: "ClusterMemberAttrSet",
  [RequestField.DOWNGRADE_INFO_SET]: "DowngradeInfoSet",
  [AuthField.ENABLE]: "AuthEnable",
  [AuthField.DISABLE]: "AuthDisable",
  [AuthField.AUTHENTICATE]: "Authenticate",
  [AuthField.STATUS]: "AuthStatus",
  [AuthField.USER_ADD]: "AuthUserAdd",
  [AuthField.USER_DELETE]: "AuthUserDelete",
  [AuthField.USER_GET]: "AuthUserGet",
  [AuthField.USER_CHANGE_PASSWORD]: "AuthUserChangePassword",
  [AuthField.USER_GRANT_ROLE]: "AuthUserGrantRole",
  [AuthField.USER_REVOKE_ROLE]: "AuthUserRevokeRole",
  [AuthField.USER_LIST]: "AuthUserList",
  [AuthField.ROLE_LIST]: "AuthRoleList",
  [AuthField.ROLE_ADD]: "AuthRoleAdd",
  [AuthField.ROLE_DELETE]: "AuthRoleDelete",
  [AuthField.ROLE_GET]: "AuthRoleGet",
  [AuthField.ROLE_GRANT_PERMISSION]: "AuthRoleGrantPermission",
  [AuthField.ROLE_REVOKE_PERMISSION]: "AuthRoleRevokePermission",
};
