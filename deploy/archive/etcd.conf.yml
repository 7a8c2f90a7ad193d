# For `etcd --config-file etcd.conf.yml`. Each key is a flag without its leading dashes; `etcd --help`
# lists them all. With a file, only Kvorum's own flags and ETCD_* variables apply.
name: infra0
data-dir: /var/lib/etcd/default

# In a cluster, replace 127.0.0.1 with an address that clients and the other members can reach.
listen-client-urls: http://127.0.0.1:2379
advertise-client-urls: http://127.0.0.1:2379
listen-peer-urls: http://127.0.0.1:2380
initial-advertise-peer-urls: http://127.0.0.1:2380

# All initial members, including this one. Identical on each member, and read only at the first startup.
initial-cluster: infra0=http://127.0.0.1:2380
initial-cluster-token: etcd-cluster
initial-cluster-state: new

# The database may grow to this many bytes; then writes are rejected until space is freed.
quota-backend-bytes: 2147483648
# Old revisions are compacted after this time.
auto-compaction-mode: periodic
auto-compaction-retention: 8h

# Health checks and metrics on a separate port, without client certificates.
#listen-metrics-urls: http://127.0.0.1:2381
#feature-gates: InitialCorruptCheck=true,CompactHashCheck=true

# For https URLs. Create these files first.
#client-transport-security:
#  cert-file: /etc/etcd/server.crt
#  key-file: /etc/etcd/server.key
#  trusted-ca-file: /etc/etcd/ca.crt
#  client-cert-auth: true
#peer-transport-security:
#  cert-file: /etc/etcd/peer.crt
#  key-file: /etc/etcd/peer.key
#  trusted-ca-file: /etc/etcd/peer-ca.crt
#  client-cert-auth: true

# Settings that Kvorum adds to etcd's.
#auto-defrag: true
#auto-space-recovery: true
# Prefer another disk or S3. With etcd.service, a path outside /var/lib/etcd needs ReadWritePaths=.
#backup-url: file:///var/lib/etcd/backups
#audit-log-path: /var/lib/etcd/audit.log
