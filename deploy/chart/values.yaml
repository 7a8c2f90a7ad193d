image:
  repository: kvorum
  # Default: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent

# 1, 3, 5 or 7. Once the cluster runs, set environment.ETCD_INITIAL_CLUSTER_STATE to existing. Then one more
# member joins by an upgrade to one more and `etcdctl member add NAME --peer-urls URL`, and a member that lost
# its volume returns by `etcdctl member remove ID` and `member add`.
members: 3

# Per member.
storage:
  size: 8Gi
  # Default: the cluster's storage class. Use disks with low fsync latency.
  className: ""
resources:
  requests: { cpu: 250m, memory: 512Mi }
  limits: { memory: 2Gi }

# The database may grow to this many bytes; then writes are rejected until space is freed.
quotaBackendBytes: 2147483648
autoCompactionRetention: 8h

# Additional ETCD_* variables, such as ETCD_LOG_LEVEL: debug.
environment: {}

# A secret with tls.crt, tls.key and ca.crt for clients and peers alike. Empty: no TLS. Its certificate is
# for servers and clients, with these DNS names, where cluster.local is the cluster's own domain:
#   *.<release>-peers.<namespace>.svc
#   *.<release>-peers.<namespace>.svc.cluster.local
#   <release>.<namespace>.svc
#   localhost
tlsSecret: ""
