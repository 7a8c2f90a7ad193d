/** The etcd release that this etcdctl is compatible with. */
export const VERSION = "3.7.1";
