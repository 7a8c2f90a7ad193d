/** The release's etcd.service. A test keeps it equal to deploy/archive/etcd.service. */

export const SYSTEMD_UNIT: string = `# Runs a member as a service. Put settings in /etc/default/etcd as ETCD_* variables, one per line, such as
# ETCD_INITIAL_CLUSTER=...; \`etcd --help\` lists the flags, and each has its variable.
[Unit]
Description=etcd, a distributed key-value store (Kvorum)
After=network-online.target
Wants=network-online.target

[Service]
Type=notify
User=etcd
StateDirectory=etcd
StateDirectoryMode=0700
# Keeps the extracted runtime files and their compiled code between starts.
CacheDirectory=etcd
CacheDirectoryMode=0700
Environment=ETCD_NAME=%H
Environment=ETCD_DATA_DIR=/var/lib/etcd/default
EnvironmentFile=-/etc/default/etcd
ExecStart=/usr/local/bin/etcd
Restart=on-failure
RestartSec=2
# A store of several GB can be slow to open. The member notifies systemd when it is ready.
TimeoutStartSec=5min
LimitNOFILE=65536
# A member needs the CPU in frequent short bursts, so it gets priority over busy processes. Nice
# applies only within the service; CPUWeight applies between services.
Nice=-10
CPUWeight=1000
NoNewPrivileges=yes
PrivateTmp=yes
ProtectHome=yes
# Only the state and cache directories are writable. Add ReadWritePaths= for data or logs elsewhere.
ProtectSystem=strict
# The member has no capabilities. AmbientCapabilities= can grant these, for a port below 1024,
# --memory-mlock and --nice.
CapabilityBoundingSet=CAP_NET_BIND_SERVICE CAP_IPC_LOCK CAP_SYS_NICE
LockPersonality=yes
PrivateDevices=yes
ProtectClock=yes
ProtectControlGroups=yes
ProtectHostname=yes
ProtectKernelLogs=yes
ProtectKernelModules=yes
ProtectKernelTunables=yes
ProtectProc=invisible
RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX AF_NETLINK
RestrictNamespaces=yes
RestrictSUIDSGID=yes
SystemCallArchitectures=native
SystemCallFilter=@system-service
# A denied call fails instead of killing the member, which may therefore try to adjust priorities.
SystemCallErrorNumber=EPERM
Environment=KVORUM_SECCOMP_NONFATAL=1

[Install]
WantedBy=multi-user.target
`;
