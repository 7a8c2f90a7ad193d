apiVersion: v2
name: kvorum
description: A cluster of etcd members (Kvorum)
type: application
version: 0.2.0
appVersion: 0.2.0
