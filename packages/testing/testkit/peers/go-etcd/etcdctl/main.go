// Command etcdctl is Go etcd's client, built from its published module for npm run bench.
package main

import "go.etcd.io/etcd/etcdctl/v3/ctlv3"

func main() {
	ctlv3.MustStart()
}
