# For `etcd --config-file etcd.conf.yml`: flags without their dashes. With a file, flags
# and variables are ignored. `etcd --help` lists them all; these are the ones that a cluster needs.
name: infra0
data-dir: /var/lib/etcd/default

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

# For https URLs:
# client-transport-security:
#   cert-file: /etc/etcd/server.crt
#   key-file: /etc/etcd/server.key
#   trusted-ca-file: /etc/etcd/ca.crt
#   client-cert-auth: true
# peer-transport-security:
#   cert-file: /etc/etcd/peer.crt
#   key-file: /etc/etcd/peer.key
#   trusted-ca-file: /etc/etcd/ca.crt
#   client-cert-auth: true
