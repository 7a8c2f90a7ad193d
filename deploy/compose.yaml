# Three members that find each other by name: `docker compose up`, then from the host
# `etcdctl --endpoints localhost:2379,localhost:22379,localhost:32379 endpoint status -w table`.
x-member: &member
  image: kvorum:0.14.0
  restart: unless-stopped
  stop_grace_period: 30s

x-cluster: &cluster
  ETCD_INITIAL_CLUSTER: etcd0=http://etcd0:2380,etcd1=http://etcd1:2380,etcd2=http://etcd2:2380
  ETCD_INITIAL_CLUSTER_TOKEN: compose
  ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
  ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380
  ETCD_DATA_DIR: /var/lib/etcd/data

services:
  etcd0:
    <<: *member
    environment:
      <<: *cluster
      ETCD_NAME: etcd0
      ETCD_ADVERTISE_CLIENT_URLS: http://etcd0:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://etcd0:2380
    ports: ["127.0.0.1:2379:2379"]
    volumes: ["etcd0:/var/lib/etcd"]
  etcd1:
    <<: *member
    environment:
      <<: *cluster
      ETCD_NAME: etcd1
      ETCD_ADVERTISE_CLIENT_URLS: http://etcd1:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://etcd1:2380
    ports: ["127.0.0.1:22379:2379"]
    volumes: ["etcd1:/var/lib/etcd"]
  etcd2:
    <<: *member
    environment:
      <<: *cluster
      ETCD_NAME: etcd2
      ETCD_ADVERTISE_CLIENT_URLS: http://etcd2:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://etcd2:2380
    ports: ["127.0.0.1:32379:2379"]
    volumes: ["etcd2:/var/lib/etcd"]

volumes:
  etcd0:
  etcd1:
  etcd2:
