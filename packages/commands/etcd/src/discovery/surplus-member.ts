/**
 * Thrown if the cluster is already full, so that this process can become a proxy for the cluster.
 */
export class SurplusMember extends Error {
  override readonly name = "SurplusMember";
  readonly initialCluster: string;

  constructor(initialCluster: string) {
    super("discovery: cluster is full");
    this.initialCluster = initialCluster;
  }
}
