// Command etcd-go-workload uses Go's clientv3 as an application would, while a test injects faults.
//
// Usage: etcd-go-workload [-seed N] ENDPOINT...
//
// It prints "ready", and then puts or gets a key at random, at a fixed rate, until stdin is closed. Other
// clients keep watches and leases. Finally it prints a JSON report. It must be the cluster's only writer.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"os"
	"strconv"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

const (
	clientsCount    = 12
	leaseTTLSeconds = 10
	callInterval    = 20 * time.Millisecond
	callTimeout     = 10 * time.Second
	prefix          = "load/"
	lastKey         = prefix + "last"
)

// A sample is a call, or the time from the start of a put until one watch received its event.
type sample struct {
	Kind      string `json:"kind"`
	StartMs   int64  `json:"startMs"`
	ElapsedMs int64  `json:"elapsedMs"`
	Error     string `json:"error,omitempty"`
}

var (
	ctx     = context.Background()
	seed    = flag.Uint64("seed", 1, "selects the sequence of puts and gets")
	mutex   sync.Mutex
	samples []sample
)

func main() {
	flag.Parse()
	writer := connect()
	var watches sync.WaitGroup
	leases := make([]clientv3.LeaseID, clientsCount)
	for i := range leases {
		client := connect()
		leases[i] = must(client.Grant(ctx, leaseTTLSeconds)).ID
		renewals := must(client.KeepAlive(ctx, leases[i]))
		go func() {
			for range renewals {
			}
		}()
		key, watchCtx := prefix, ctx
		if i%2 == 0 {
			watchCtx = clientv3.WithRequireLeader(ctx)
		}
		if i%3 == 0 {
			key = lastKey // The watch stays idle while the store is compacted.
		}
		events := client.Watch(watchCtx, key, clientv3.WithPrefix(), clientv3.WithCreatedNotify())
		<-events
		watches.Go(func() { follow(events) })
	}
	must(writer.Put(ctx, prefix+"first", now()))
	must(writer.Compact(ctx, must(writer.Put(ctx, prefix+"second", now())).Header.Revision))
	fmt.Println("ready")

	callUntilEOF(writer)
	must(writer.Put(ctx, lastKey, now()))
	watches.Wait()
	for _, id := range leases {
		if must(writer.TimeToLive(ctx, id)).TTL < 0 {
			record("lease", time.Now(), fmt.Errorf("lease %x expired", id))
		}
	}
	fmt.Println(string(must(json.Marshal(samples))))
}

func callUntilEOF(client *clientv3.Client) {
	running, stop := context.WithCancel(ctx)
	go func() {
		must(io.Copy(io.Discard, os.Stdin))
		stop()
	}()
	var calls sync.WaitGroup
	// A fixed alternation could fall into step with the timing of an injected fault.
	random := rand.New(rand.NewPCG(*seed, 0))
	for i := 0; running.Err() == nil; i++ {
		op := clientv3.OpGet(prefix + "first")
		if random.IntN(2) == 0 {
			op = clientv3.OpPut(prefix+strconv.Itoa(i), now())
		}
		calls.Go(func() {
			callCtx, cancel := context.WithTimeout(ctx, callTimeout)
			defer cancel()
			start := time.Now()
			_, err := client.Do(callCtx, op)
			record("call", start, err)
		})
		time.Sleep(callInterval)
	}
	calls.Wait()
}

// follow reads a watch up to the last key. It exits on a duplicate write, a gap or a repeated event.
func follow(events clientv3.WatchChan) {
	var revision int64
	var err error
	for response := range events {
		err = response.Err()
		for _, event := range response.Events {
			kv := event.Kv
			if kv.Version != 1 || (revision != 0 && kv.ModRevision != revision+1) {
				log.Fatalf("received %v after revision %d", kv, revision)
			}
			revision = kv.ModRevision
			if string(kv.Key) == lastKey {
				return
			}
			record("event", time.UnixMilli(must(strconv.ParseInt(string(kv.Value), 10, 64))), nil)
		}
	}
	record("watch", time.Now(), fmt.Errorf("the watch was closed: %v", err))
}

func record(kind string, start time.Time, err error) {
	one := sample{Kind: kind, StartMs: start.UnixMilli(), ElapsedMs: time.Since(start).Milliseconds()}
	if err != nil {
		one.Error = err.Error()
	}
	mutex.Lock()
	defer mutex.Unlock()
	samples = append(samples, one)
}

func connect() *clientv3.Client {
	config := clientv3.Config{Endpoints: flag.Args(), Logger: zap.NewNop()}
	return must(clientv3.New(config))
}

func now() string {
	return strconv.FormatInt(time.Now().UnixMilli(), 10)
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
