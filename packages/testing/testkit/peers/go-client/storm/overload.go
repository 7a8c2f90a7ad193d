package main

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	putConnections  = 50
	capacityWorkers = 500
	putTimeout      = 500 * time.Millisecond
	leaseSeconds    = 10
	// After the overload, each connection sends one put a second.
	probeInterval = time.Second / putConnections
	// The member has recovered once this many consecutive puts succeed.
	recoveredProbes = 2 * putConnections
	maxRecovery     = 45 * time.Second
)

var putValue = strings.Repeat("v", 256)

type writers []*clientv3.Client

// runPutRounds reads lines of "RATE DURATION_MS", and prints JSON for each. A rate of 0 measures
// the capacity with a fixed number of workers. Any other rate is offered regardless of the responses.
func runPutRounds(bystander *clientv3.Client) {
	w := make(writers, putConnections)
	for i := range w {
		w[i] = must(clientv3.New(base))
		must(w[i].Get(context.Background(), "key"))
	}
	for {
		rate, durationMs := readPair()
		duration := time.Duration(durationMs) * time.Millisecond
		if rate == 0 {
			fmt.Printf(`{"servedPerSecond":%f}`+"\n", w.capacity(duration))
			continue
		}
		firstTerm, isLeaseLost := term(bystander), holdLease(bystander)
		offered, served := w.offer(rate, duration)
		recovery := w.recovery()
		fmt.Printf(`{"offeredPerSecond":%f,"servedPerSecond":%f,"recoveryMs":%d,"isLeaseLost":%t,"elections":%d}`+"\n",
			float64(offered)/duration.Seconds(), float64(served.Load())/duration.Seconds(),
			recovery.Milliseconds(), isLeaseLost(), term(bystander)-firstTerm)
	}
}

func (w writers) put(number int, timeout time.Duration) bool {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	_, err := w[number%len(w)].Put(ctx, fmt.Sprint(prefix, number%10000), putValue)
	return err == nil
}

func (w writers) capacity(duration time.Duration) float64 {
	var served atomic.Int64
	var all sync.WaitGroup
	start := time.Now()
	for worker := range capacityWorkers {
		all.Go(func() {
			for number := worker; time.Since(start) < duration; number += capacityWorkers {
				if w.put(number, setupTimeout) {
					served.Add(1)
				}
			}
		})
	}
	all.Wait()
	return float64(served.Load()) / time.Since(start).Seconds()
}

// offer returns without waiting for the last responses.
func (w writers) offer(rate int, duration time.Duration) (offered int, served *atomic.Int64) {
	served = new(atomic.Int64)
	for start := time.Now(); time.Since(start) < duration; offered++ {
		time.Sleep(time.Until(start.Add(time.Duration(offered) * time.Second / time.Duration(rate))))
		go func(number int) {
			if w.put(number, putTimeout) {
				served.Add(1)
			}
		}(offered)
	}
	return offered, served
}

// recovery returns the time until the first of recoveredProbes successful puts was sent.
func (w writers) recovery() time.Duration {
	type probe struct {
		sent      time.Duration
		succeeded chan bool
	}
	probes := make(chan probe, maxRecovery/probeInterval)
	ctx, cancel := context.WithTimeout(context.Background(), maxRecovery)
	defer cancel()
	start := time.Now()
	go func() {
		defer close(probes)
		for number := 0; ctx.Err() == nil; number++ {
			next := probe{time.Since(start), make(chan bool, 1)}
			go func() { next.succeeded <- w.put(number, putTimeout) }()
			probes <- next
			time.Sleep(probeInterval)
		}
	}()
	var streak []time.Duration
	for next := range probes {
		if !<-next.succeeded {
			streak = nil
		} else if streak = append(streak, next.sent); len(streak) == recoveredProbes {
			return streak[0]
		}
	}
	return maxRecovery
}

// holdLease renews a new lease. The returned function stops that, and reports whether the client
// or the cluster considered the lease expired.
func holdLease(client *clientv3.Client) func() bool {
	ctx, cancel := context.WithCancel(context.Background())
	id := must(client.Grant(ctx, leaseSeconds)).ID
	renewals := must(client.KeepAlive(ctx, id))
	var hasStopped atomic.Bool
	go func() {
		for range renewals {
		}
		hasStopped.Store(true)
	}()
	return func() bool {
		defer cancel()
		return hasStopped.Load() || must(client.TimeToLive(ctx, id)).TTL < 0
	}
}
