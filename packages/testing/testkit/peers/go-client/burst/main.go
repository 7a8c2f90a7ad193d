// Command burst sends one burst with Go's clientv3. The arguments and the steps are described in
// packages/testing/end-to-end/src/bursts/burst.ts.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

const (
	watchedPuts = 20
	smallPuts   = 10
)

func main() {
	url, caFile, operation := os.Args[1], os.Args[2], os.Args[3]
	number := func(i int) int { return must(strconv.Atoi(os.Args[i])) }
	count, value, cancelEvery := number(4), strings.Repeat("x", number(5)), number(6)

	config := clientv3.Config{Endpoints: []string{url}, Logger: zap.NewNop()}
	if strings.HasPrefix(url, "https:") {
		config.TLS = must(transport.TLSInfo{TrustedCAFile: caFile}.ClientConfig())
	}
	client := must(clientv3.New(config))
	ctx := context.Background()
	must(client.Put(ctx, "value", value))

	// clientv3's Watch would read the stream into an unbounded buffer.
	watches := make([]pb.Watch_WatchClient, number(7))
	for i := range watches {
		watches[i] = must(pb.NewWatchClient(client.ActiveConnection()).Watch(ctx))
		create := &pb.WatchCreateRequest{Key: []byte("watched")}
		request := &pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}}
		must(0, watches[i].Send(request))
		must(watches[i].Recv())
	}
	for range watchedPuts {
		must(client.Put(ctx, "watched", strings.Repeat("x", 100_000)))
	}
	fmt.Println("ready")
	must(fmt.Scanln())

	canceled, cancel := context.WithCancel(ctx)
	var started, finished sync.WaitGroup
	for i := range count {
		callCtx := ctx
		if cancelEvery > 0 && i%cancelEvery == 0 {
			callCtx = canceled
		}
		op := clientv3.OpGet("value")
		if operation == "put" {
			op = clientv3.OpPut(fmt.Sprint("burst/", i), value)
		}
		started.Add(1)
		finished.Go(func() {
			started.Done()
			if _, err := client.Do(callCtx, op); callCtx.Err() == nil {
				report(0, err)
			}
		})
	}
	started.Wait()
	report(client.Get(ctx, "small", clientv3.WithSerializable()))
	cancel()
	for range smallPuts {
		report(client.Put(ctx, "small", "x"))
	}
	finished.Wait()

	for _, watch := range watches {
		for events := 0; events < watchedPuts; {
			events += len(must(watch.Recv()).Events)
		}
	}
}

func report[T any](_ T, err error) {
	if err != nil {
		fmt.Println(err)
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
