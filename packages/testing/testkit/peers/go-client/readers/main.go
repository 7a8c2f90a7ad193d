// Command etcd-go-readers reads one key like "benchmark range", but completes the TLS handshakes of
// all connections before it measures. It prints the 99th percentile of the latency in microseconds.
//
// Usage: etcd-go-readers FLAGS KEY
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

func main() {
	var files transport.TLSInfo
	flag.StringVar(&files.TrustedCAFile, "cacert", "", "CA certificate")
	flag.StringVar(&files.CertFile, "cert", "", "client certificate")
	flag.StringVar(&files.KeyFile, "key", "", "client key")
	endpoints := flag.String("endpoints", "", "comma-separated endpoints, one for each member")
	conns := flag.Int("conns", 1, "connections to each endpoint")
	readers := flag.Int("clients", 1, "concurrent readers")
	total := flag.Int64("total", 1, "number of reads")
	flag.Parse()

	read := func(client *clientv3.Client) *clientv3.GetResponse {
		return must(client.Get(context.Background(), flag.Arg(0)))
	}
	config := clientv3.Config{Endpoints: strings.Split(*endpoints, ","), TLS: must(files.ClientConfig()), Logger: zap.NewNop()}
	clients := make([]*clientv3.Client, *conns)
	for i := range clients {
		clients[i] = must(clientv3.New(config))
		for members := map[uint64]bool{}; len(members) < len(config.Endpoints); {
			members[read(clients[i]).Header.MemberId] = true
		}
	}

	latencies := make([]time.Duration, *total)
	var started atomic.Int64
	var group sync.WaitGroup
	for i := range *readers {
		group.Go(func() {
			for number := started.Add(1); number <= *total; number = started.Add(1) {
				start := time.Now()
				read(clients[i%len(clients)])
				latencies[number-1] = time.Since(start)
			}
		})
	}
	group.Wait()
	slices.Sort(latencies)
	fmt.Println(latencies[len(latencies)*99/100].Microseconds())
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
