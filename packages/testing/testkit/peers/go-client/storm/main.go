// Command etcd-go-storm starts many clients together, with Go's clientv3. Each has a dedicated
// connection, and retries after a timeout.
//
// Usage: etcd-go-storm -cacert FILE -cert FILE -key FILE [-login | -list-keys N] [-one-address] ENDPOINT
//
// A client connects, reads a key and creates a watch. With -list-keys, it is already connected and
// lists that many values of 1 kB. Each round takes two lines on stdin:
//
//	COUNT USERS          Prepares COUNT clients and prints "ready". With -login, they share USERS new
//	                     users, or the previous round's users if USERS is 0.
//	TIMEOUT_MS LIMIT_MS  Runs until every client is served or LIMIT_MS have passed, and prints JSON.
//
// With -puts, the rounds are those of overload.go.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"math/rand"
	"net"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
)

const (
	password     = "secret"
	prefix       = "/storm/"
	keysPerTxn   = 50
	setupTimeout = time.Minute
)

var (
	logsIn     = flag.Bool("login", false, "enable authentication, and log in with a password")
	listKeys   = flag.Int("list-keys", 0, "number of keys that each client lists")
	oneAddress = flag.Bool("one-address", false, "connect from one address, as through a proxy")
	sendsPuts  = flag.Bool("puts", false, "overload the member with puts")
	base       = clientv3.Config{Logger: zap.NewNop()}
)

type round struct {
	users []string
	// The entry of a client that is not connected is nil.
	clients      []*clientv3.Client
	served       atomic.Int64
	endedWatches atomic.Int64
}

func main() {
	var files transport.TLSInfo
	flag.StringVar(&files.TrustedCAFile, "cacert", "", "CA certificate")
	flag.StringVar(&files.CertFile, "cert", "", "client certificate")
	flag.StringVar(&files.KeyFile, "key", "", "client key")
	flag.Parse()
	base.Endpoints, base.TLS = flag.Args(), must(files.ClientConfig())
	// The default would read the key pair from disk for each connection.
	pair := must(base.TLS.GetClientCertificate(nil))
	base.TLS.GetClientCertificate, base.TLS.Certificates = nil, append(base.TLS.Certificates, *pair)
	admin := setUp()
	if *sendsPuts {
		runPutRounds(admin)
		return
	}

	var users []string
	for number := 0; ; number++ {
		count, usersCount := readPair()
		if *logsIn && usersCount > 0 {
			users = nil
			for i := range usersCount {
				users = append(users, addUser(admin, fmt.Sprintf("user-%d-%d", number, i)))
			}
		}
		r := round{users: users, clients: make([]*clientv3.Client, count)}
		for id := 0; *listKeys > 0 && id < count; id++ {
			r.clients[id] = must(r.connect(context.Background(), id, setupTimeout))
			must(r.clients[id].Get(context.Background(), "key"))
		}
		fmt.Println("ready")
		timeoutMs, limitMs := readPair()
		firstTerm := term(admin)
		elapsed := r.run(time.Duration(timeoutMs)*time.Millisecond, time.Duration(limitMs)*time.Millisecond)
		fmt.Printf(`{"served":%d,"elapsedMs":%d,"endedWatches":%d,"elections":%d}`+"\n",
			r.served.Load(), elapsed.Milliseconds(), r.endedWatches.Load(), term(admin)-firstTerm)
	}
}

// readPair exits at the end of the input.
func readPair() (first, second int) {
	if _, err := fmt.Scanln(&first, &second); err == io.EOF {
		os.Exit(0)
	} else if err != nil {
		log.Fatal(err)
	}
	return first, second
}

// setUp writes the keys, enables authentication if it is needed, and returns a client for root.
func setUp() *clientv3.Client {
	ctx, admin := context.Background(), must(clientv3.New(base))
	for first := 0; first < *listKeys; first += keysPerTxn {
		var puts []clientv3.Op
		for i := first; i < min(first+keysPerTxn, *listKeys); i++ {
			puts = append(puts, clientv3.OpPut(fmt.Sprintf("%s%06d", prefix, i), strings.Repeat("v", 1000)))
		}
		must(admin.Txn(ctx).Then(puts...).Commit())
	}
	if !*logsIn {
		return admin
	}
	defer admin.Close()
	must(admin.RoleAdd(ctx, "root"))
	config := base
	config.Username, config.Password = addUser(admin, "root"), password
	must(admin.AuthEnable(ctx))
	return must(clientv3.New(config))
}

func addUser(admin *clientv3.Client, name string) string {
	must(admin.UserAdd(context.Background(), name, password))
	must(admin.UserGrantRole(context.Background(), name, "root"))
	return name
}

func term(admin *clientv3.Client) uint64 {
	return must(admin.Get(context.Background(), "key", clientv3.WithSerializable())).Header.RaftTerm
}

func (r *round) run(timeout, limit time.Duration) time.Duration {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	start := time.Now()
	var all sync.WaitGroup
	for id := range r.clients {
		all.Go(func() {
			for ctx.Err() == nil {
				if r.attempt(ctx, id, timeout) == nil {
					r.served.Add(1)
					return
				}
				select {
				case <-ctx.Done():
				case <-time.After(timeout/4 + time.Duration(rand.Int63n(int64(timeout/2)))):
				}
			}
		})
	}
	all.Wait()
	elapsed := time.Since(start)
	cancel()
	for _, client := range r.clients {
		if client != nil {
			client.Close()
		}
	}
	return elapsed
}

// attempt disconnects a new client if it fails, like a process that exits on an error.
func (r *round) attempt(ctx context.Context, id int, timeout time.Duration) error {
	if *listKeys > 0 {
		return get(ctx, r.clients[id], timeout)
	}
	client, err := r.connect(ctx, id, timeout)
	if err != nil {
		return err
	}
	if err = get(ctx, client, timeout); err == nil {
		err = r.watch(ctx, client, timeout)
	}
	if err != nil {
		client.Close()
		return err
	}
	r.clients[id] = client
	return nil
}

func (r *round) connect(ctx context.Context, id int, timeout time.Duration) (*clientv3.Client, error) {
	var dialer net.Dialer
	if !*oneAddress {
		dialer.LocalAddr = &net.TCPAddr{IP: net.IPv4(127, 1, byte(id/250), byte(1+id%250))}
	}
	dial := func(ctx context.Context, address string) (net.Conn, error) {
		return dialer.DialContext(ctx, "tcp", address)
	}
	config := base
	config.Context, config.DialTimeout = ctx, timeout
	config.DialOptions = []grpc.DialOption{grpc.WithContextDialer(dial)}
	if *logsIn {
		config.Username, config.Password = r.users[id%len(r.users)], password
	}
	return clientv3.New(config)
}

func get(ctx context.Context, client *clientv3.Client, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	response, err := client.Get(ctx, prefix, clientv3.WithPrefix())
	if err == nil && len(response.Kvs) != *listKeys {
		log.Fatalf("a list returned %d of %d keys", len(response.Kvs), *listKeys)
	}
	return err
}

// watch returns once a watch has been created.
func (r *round) watch(ctx context.Context, client *clientv3.Client, timeout time.Duration) error {
	ctx, cancel := context.WithCancel(ctx)
	defer time.AfterFunc(timeout, cancel).Stop()
	if response := <-client.Watch(ctx, prefix, clientv3.WithCreatedNotify()); response.Created && response.Err() == nil {
		return nil
	}
	if ctx.Err() == nil {
		r.endedWatches.Add(1)
	}
	return errors.New("the watch was not created")
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
