apiVersion: v2
name: kvorum
description: An etcd-compatible Kvorum cluster
type: application
version: 0.14.0
appVersion: 0.14.0
