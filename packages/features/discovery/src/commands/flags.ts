import { text } from "@kvorum/command-kit";

export const prefixFlag = text(
  "catalog-prefix",
  "key prefix of service listings (default: that of the members, or services/)",
);

export const reasonFlag = text("reason", "explanation that is shown with the state");
