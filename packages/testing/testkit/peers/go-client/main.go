// Command etcd-go-client keeps leader-requiring watches and a lock with Go's clientv3, as
// kube-apiserver and a controller would.
//
// Usage: etcd-go-client WATCHES ENDPOINT...
//
// For each line on stdin it writes a key, waits until every watch has received the write, checks
// that it still holds the lock, and prints "ok". It exits with status 1 if a watch or the lock is
// lost.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"
)

const (
	watchedKey        = "watched"
	lockName          = "lock"
	sessionTTLSeconds = 15
	pollInterval      = 10 * time.Millisecond
)

var ctx = clientv3.WithRequireLeader(context.Background())

func main() {
	count := must(strconv.Atoi(os.Args[1]))
	endpoints := os.Args[2:]

	// Each watch has its own client, and therefore its own stream to a random member.
	revisions := make([]atomic.Int64, count)
	for i := range revisions {
		events := connect(endpoints).Watch(ctx, watchedKey, clientv3.WithCreatedNotify())
		if created := <-events; !created.Created {
			log.Fatalf("watch %d was not created: %v", i, created.Err())
		}
		go follow(i, events, &revisions[i])
	}

	client := connect(endpoints)
	session := must(concurrency.NewSession(client,
		concurrency.WithTTL(sessionTTLSeconds), concurrency.WithContext(ctx)))
	mutex := concurrency.NewMutex(session, lockName)
	if err := mutex.Lock(ctx); err != nil {
		log.Fatal(err)
	}
	go func() {
		<-session.Done()
		log.Fatal("lost the session that holds the lock")
	}()

	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		revision := writeWhileLocked(client, mutex)
		for i := range revisions {
			for revisions[i].Load() < revision {
				time.Sleep(pollInterval)
			}
		}
		fmt.Println("ok")
	}
}

func connect(endpoints []string) *clientv3.Client {
	return must(clientv3.New(clientv3.Config{Endpoints: endpoints, Logger: zap.NewNop()}))
}

// follow records the revision of each event, and checks that no event is skipped or repeated.
func follow(i int, events clientv3.WatchChan, revision *atomic.Int64) {
	var version int64
	for response := range events {
		if err := response.Err(); err != nil {
			log.Fatalf("lost watch %d: %v", i, err)
		}
		for _, event := range response.Events {
			if version++; event.Kv.Version != version {
				log.Fatalf("watch %d received version %d instead of %d", i, event.Kv.Version, version)
			}
			revision.Store(event.Kv.ModRevision)
		}
	}
	log.Fatalf("lost watch %d: its channel was closed", i)
}

// writeWhileLocked writes the watched key and returns the revision. It retries a write whose
// outcome is unknown because it was sent to the failed leader.
func writeWhileLocked(client *clientv3.Client, mutex *concurrency.Mutex) int64 {
	for {
		response, err := client.Txn(ctx).If(mutex.IsOwner()).Then(clientv3.OpPut(watchedKey, "")).Commit()
		switch {
		case errors.Is(err, rpctypes.ErrNoLeader):
			log.Fatalf("a write was rejected: %v", err)
		case err != nil:
			log.Printf("retrying a write: %v", err)
			time.Sleep(pollInterval)
		case !response.Succeeded:
			log.Fatal("lost the lock")
		default:
			return response.Header.Revision
		}
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
