import { flag } from "@kvorum/server/extension";

const group = "Joining a cluster";

// biome-ignore format: one line per flag
export const flags = {
  join: flag(group, "optionalUrls", [], "Client URLs of a running cluster. Without data, add this member as a learner; promote it once it has caught up."),
  "join-as": flag(group, "text", "voter", "'voter', or 'learner' to remain a learner."),
  "join-promote-after": flag(group, "duration", 10_000, "How long the learner must keep up with the cluster before it is promoted."),
  "join-replace": flag(group, "text", "", "Name or ID of a dead member to remove before joining. Ignored if this member has data."),
  "join-replace-after": flag(group, "duration", 60_000, "How long that member must be unresponsive before it is removed."),
  "join-after-removal": flag(group, "boolean", false, "If the cluster removes this member, move its data aside, so that the next start joins again."),
  "join-after-damage": flag(group, "boolean", false, "If startup finds corrupt data, have the other members remove this one, move its data aside, and join again."),
  "join-bootstrap-member": flag(group, "text", "", "The member with this name bootstraps a new cluster if nothing listens at any --join URL. Unset it once the cluster exists."),
  "join-user": flag(group, "text", "", "User with the root role, if the cluster has authentication enabled."),
  "join-password-file": flag(group, "text", "", "File with the password of --join-user."),
  "join-delete-user": flag(group, "boolean", false, "Delete --join-user once this member is a voter."),
  "join-cacert": flag(group, "text", "", "CA certificates that verify the --join URLs."),
  "join-cert": flag(group, "text", "", "Client certificate for the --join URLs."),
  "join-key": flag(group, "text", "", "Key of --join-cert."),
};

export type Flags = typeof flags;
