export const SETTINGS_CALL = "/kvorum.Diagnosis/Settings";

export interface SettingsReport {
  /** By flag. The values contain no secrets, and nothing that is specific to a host. */
  readonly settings: { readonly [flag: string]: string };
}
