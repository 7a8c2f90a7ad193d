# Runs the unit with the overrides that the manual describes, and uses each feature that needs more
# from the operating system than a plain member does.
set -x
install -d -o etcd -g etcd /mnt/wal /var/backups/etcd /var/log/etcd /etc/etcd
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=member \
  -addext subjectAltName=DNS:localhost -keyout /etc/etcd/server.key -out /etc/etcd/server.crt
chown etcd /etc/etcd/*
cat >/etc/etcd/etcd.conf.yml <<END
data-dir: /var/lib/etcd/features
wal-dir: /mnt/wal
listen-client-urls: http://127.0.0.1:2379,https://127.0.0.1:443,unix:///var/lib/etcd/socket
advertise-client-urls: http://127.0.0.1:2379
client-transport-security: { cert-file: /etc/etcd/server.crt, key-file: /etc/etcd/server.key }
log-outputs: [systemd/journal, /var/log/etcd/etcd.log]
memory-mlock: true
socket-options: { reuse-port: true }
nice: -12
backup-url: file:///var/backups/etcd
audit-log-path: /var/log/etcd/audit.log
enable-plain-api: true
enable-pprof: true
enable-catalog: true
listen-dns-urls: dns://127.0.0.1:53
dns-domain: consul
listen-consul-urls: http://127.0.0.1:8500
END
echo ETCD_CONFIG_FILE=/etc/etcd/etcd.conf.yml >/etc/default/etcd
systemctl restart etcd
pid=$(systemctl show -P MainPID etcd)
niceness() { cut -d' ' -f19 "/proc/$1/stat"; }

etcdctl --endpoints https://localhost:443 --cacert /etc/etcd/server.crt put over-tls 1
curl -fsS --unix-socket /var/lib/etcd/socket http://localhost/version
etcdctl user add alice:secret
grep 'VmLck:.*[1-9]' "/proc/$pid/status"
etcdctl defrag
[ "$(niceness "$pid")" = -12 ]

kvorum backup now
ls /mnt/wal/*.wal /var/backups/etcd/*
[ "$(niceness "$(cut -d' ' -f1 "/proc/$pid/task/$pid/children")")" -ge 0 ]

curl -fsS -X PUT -d '{"Name":"web","Address":"127.0.0.9","Port":80}' 127.0.0.1:8500/v1/agent/service/register
getent hosts web.service.consul | grep 127.0.0.9
for path in console/ 'api/v1/doctor?window=1s' 'debug/pprof/profile?seconds=1'; do
  curl -fsS -o /dev/null "127.0.0.1:2379/$path"
done
curl -fsS 127.0.0.1:2379/metrics | grep '^process_resident_memory_bytes'
grep over-tls /var/log/etcd/audit.log
grep 'ready to serve' /var/log/etcd/etcd.log
journalctl "_PID=$pid" _TRANSPORT=journal | grep 'ready to serve'
[ "$(systemctl show -P MainPID etcd)" = "$pid" ]
