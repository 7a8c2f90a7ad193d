// Command etcd-go-driver lets a test use Go's clientv3. It reads one JSON request per line, runs the
// requests concurrently, and prints one JSON response for each. It exits when stdin is closed.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
)

type request struct {
	ID, Client, TTL, TimeoutMs int
	Op, Key, Password, Token   string
	Endpoints                  []string
}

// A response with a version is a watch event, and does not finish its request.
type response struct {
	ID      int    `json:"id"`
	Version int64  `json:"version,omitempty"`
	Error   string `json:"error,omitempty"`
}

var (
	clients, sessions, mutexes, cancels sync.Map
	output                              = make(chan response)
)

func main() {
	go func() {
		encoder := json.NewEncoder(os.Stdout)
		for one := range output {
			if err := encoder.Encode(one); err != nil {
				log.Fatal(err)
			}
		}
	}()
	for decoder := json.NewDecoder(os.Stdin); ; {
		var r request
		if err := decoder.Decode(&r); err == io.EOF {
			return
		} else if err != nil {
			log.Fatal(err)
		}
		start(r)
	}
}

func start(r request) {
	if r.Op == "cancel" {
		if cancel, ok := cancels.Load(r.ID); ok {
			cancel.(context.CancelFunc)()
		}
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	cancels.Store(r.ID, cancel)
	go func() {
		defer cancels.Delete(r.ID)
		if r.TimeoutMs > 0 {
			ctx, cancel = context.WithTimeout(ctx, time.Duration(r.TimeoutMs)*time.Millisecond)
			defer cancel()
		}
		result := response{ID: r.ID}
		if err := run(ctx, r); err != nil {
			result.Error = err.Error()
		}
		output <- result
	}()
}

func run(ctx context.Context, r request) (err error) {
	if r.Op == "connect" {
		config := clientv3.Config{Endpoints: r.Endpoints, Token: r.Token, Logger: zap.NewNop()}
		// With the default limit of two minutes, the backoff would decide when a client recovers.
		params := grpc.ConnectParams{Backoff: backoff.DefaultConfig, MinConnectTimeout: 20 * time.Second}
		params.Backoff.MaxDelay = time.Second
		config.DialOptions = []grpc.DialOption{grpc.WithConnectParams(params)}
		if r.Password != "" {
			config.Username, config.Password = "root", r.Password
		}
		client, err := clientv3.New(config)
		clients.Store(r.Client, client)
		return err
	}
	stored, _ := clients.Load(r.Client)
	client := stored.(*clientv3.Client)
	switch r.Op {
	case "endpoints":
		client.SetEndpoints(r.Endpoints...)
	case "put":
		_, err = client.Put(ctx, r.Key, "")
	case "get":
		_, err = client.Get(ctx, r.Key)
	case "lease":
		var session *concurrency.Session
		if session, err = concurrency.NewSession(client, concurrency.WithTTL(r.TTL)); err == nil {
			sessions.Store(r.Client, session)
			_, err = client.Put(ctx, r.Key, "", clientv3.WithLease(session.Lease()))
		}
	case "lock":
		session, _ := sessions.Load(r.Client)
		mutex := concurrency.NewMutex(session.(*concurrency.Session), r.Key)
		mutexes.Store(r.Key, mutex)
		err = mutex.Lock(ctx)
	case "unlock":
		mutex, _ := mutexes.Load(r.Key)
		if err = mutex.(*concurrency.Mutex).Unlock(ctx); errors.Is(err, concurrency.ErrLockReleased) {
			err = nil
		}
	case "watch":
		for events := range client.Watch(ctx, r.Key) {
			err = events.Err()
			for _, event := range events.Events {
				output <- response{ID: r.ID, Version: event.Kv.Version}
			}
		}
	default:
		err = fmt.Errorf("unknown operation %q", r.Op)
	}
	return err
}
