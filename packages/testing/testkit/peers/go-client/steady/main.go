// Command etcd-go-steady sends gets and conditional updates at a fixed rate, with Go's clientv3.
//
// Usage: etcd-go-steady -cacert FILE -cert FILE -key FILE [-keys N] [-value-bytes N] ENDPOINT...
//
// It creates the keys and prints "ready". For each line "RATE COUNT" on stdin, it then sends COUNT
// requests at RATE per second, and prints their latency as JSON. It exits if a request fails.
package main

import (
	"context"
	"crypto/rand"
	"flag"
	"fmt"
	"io"
	"log"
	"slices"
	"sync"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

const (
	callTimeout = 30 * time.Second
	keysPerTxn  = 20
	// A prime step visits every key, and not in key order.
	keyStep = 7919
)

type entry struct {
	sync.Mutex
	key      string
	revision int64
}

type load struct {
	client  *clientv3.Client
	entries []*entry
	value   string
	sent    int
}

func main() {
	var files transport.TLSInfo
	flag.StringVar(&files.TrustedCAFile, "cacert", "", "CA certificate")
	flag.StringVar(&files.CertFile, "cert", "", "client certificate")
	flag.StringVar(&files.KeyFile, "key", "", "client key")
	keys := flag.Int("keys", 2000, "number of keys")
	valueBytes := flag.Int("value-bytes", 3000, "size of a value")
	flag.Parse()

	value := make([]byte, *valueBytes)
	must(rand.Read(value))
	config := clientv3.Config{Endpoints: flag.Args(), TLS: must(files.ClientConfig()), Logger: zap.NewNop()}
	l := load{client: must(clientv3.New(config)), value: string(value)}
	for i := range *keys {
		l.entries = append(l.entries, &entry{key: fmt.Sprintf("/everyday/%06d", i)})
	}
	for batch := range slices.Chunk(l.entries, keysPerTxn) {
		l.write(batch...)
	}
	fmt.Println("ready")

	for {
		var rate, count int
		if _, err := fmt.Scanln(&rate, &count); err == io.EOF {
			return
		} else if err != nil {
			log.Fatal(err)
		}
		sorted := l.run(rate, count)
		fmt.Printf("{\"p50Us\":%d,\"p99Us\":%d,\"p999Us\":%d}\n", sorted[count/2], sorted[count*99/100], sorted[count*999/1000])
	}
}

// run starts each request on schedule, even if earlier ones are pending. It returns the sorted
// latencies in microseconds.
func (l *load) run(rate, count int) []int64 {
	latencies := make([]int64, count)
	var calls sync.WaitGroup
	first := time.Now()
	for i := range count {
		time.Sleep(time.Until(first.Add(time.Duration(i) * time.Second / time.Duration(rate))))
		target := l.entries[l.sent/2*keyStep%len(l.entries)]
		l.sent++
		calls.Go(func() {
			start := time.Now()
			if i%2 == 0 {
				l.read(target)
			} else {
				l.write(target)
			}
			latencies[i] = time.Since(start).Microseconds()
		})
	}
	calls.Wait()
	slices.Sort(latencies)
	return latencies
}

func (l *load) read(target *entry) {
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	kvs := must(l.client.Get(ctx, target.key)).Kvs
	if len(kvs) != 1 || string(kvs[0].Value) != l.value {
		log.Fatalf("%s has a wrong value", target.key)
	}
}

// write puts the keys in one transaction, on the condition that they are unchanged.
func (l *load) write(targets ...*entry) {
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	var conditions []clientv3.Cmp
	var puts []clientv3.Op
	for _, target := range targets {
		target.Lock()
		defer target.Unlock()
		conditions = append(conditions, clientv3.Compare(clientv3.ModRevision(target.key), "=", target.revision))
		puts = append(puts, clientv3.OpPut(target.key, l.value))
	}
	response := must(l.client.Txn(ctx).If(conditions...).Then(puts...).Commit())
	if !response.Succeeded {
		log.Fatalf("%s has a wrong revision", targets[0].key)
	}
	for _, target := range targets {
		target.revision = response.Header.Revision
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
