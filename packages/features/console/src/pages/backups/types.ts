/** The responses of the backup routes. */

export interface Point {
  readonly index: number;
  readonly revision: number;
  readonly time: string;
}

export interface Full extends Point {
  readonly keys: number;
  readonly sizeBytes: number;
  readonly encrypted: boolean;
}

export interface Chain {
  readonly name: string;
  readonly ranges: readonly { readonly from: Point; readonly to: Point }[];
  readonly currentAt: string | null;
  readonly fulls: readonly Full[];
  readonly segments: number;
  readonly sizeBytes: number;
  readonly protected: boolean;
  readonly problems: readonly string[];
  readonly holes: readonly string[];
}

export interface Listing {
  readonly destination: string;
  readonly chains: readonly Chain[];
  readonly restore: {
    /** The flags that reach the destination. */
    readonly flags: readonly string[];
    /** Whether new backups are encrypted. */
    readonly encrypted: boolean;
    /** Empty if the member has no private key. */
    readonly identityFile: string;
  };
}

export interface Status {
  readonly destination: string;
  readonly role: "writer" | "standby";
  readonly healthy: boolean;
  readonly stall?: string;
  readonly delay?: string;
  readonly lagSeconds: number;
  readonly chain: string | null;
  readonly archived: Point | null;
  readonly lastFull: Full | null;
  readonly lastVerified: { readonly time: string; readonly depth: "replay" | "checksums" } | null;
  readonly activity: "full" | "verify" | "retention" | null;
  readonly errors: { readonly [operation: string]: string };
}

export interface Member {
  readonly id: string;
  readonly name: string;
  readonly reachable: boolean;
  readonly backup: Status | null;
}
