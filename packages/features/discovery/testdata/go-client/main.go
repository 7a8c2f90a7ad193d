// Uses Consul's Go client the way consul-template and typical services do, and prints what it sees.
package main

import (
	"fmt"
	"log"
	"time"

	"github.com/hashicorp/consul/api"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T, M any](value T, _ M, err error) T {
	check(err)
	return value
}

func main() {
	client, err := api.NewClient(api.DefaultConfig())
	check(err)
	agent, health, kv := client.Agent(), client.Health(), client.KV()

	check(agent.ServiceRegister(&api.AgentServiceRegistration{
		ID: "w1", Name: "web", Port: 80, Tags: []string{"v2"},
		Check: &api.AgentServiceCheck{TTL: "10m", DeregisterCriticalServiceAfter: "1h"},
	}))
	entries, meta, err := health.Service("web", "v2", true, nil)
	check(err)
	fmt.Println("passing:", len(entries))
	time.AfterFunc(100*time.Millisecond, func() { check(agent.UpdateTTL("service:w1", "up", api.HealthPassing)) })
	entries = must(health.Service("web", "v2", true, &api.QueryOptions{WaitIndex: meta.LastIndex, AllowStale: true}))
	fmt.Println("woken:", entries[0].Service.Address, entries[0].Service.Port, entries[0].Checks.AggregatedStatus())

	check(agent.CheckRegister(&api.AgentCheckRegistration{
		Name: "extra", ServiceID: "w1", AgentServiceCheck: api.AgentServiceCheck{TTL: "10m", Status: api.HealthPassing},
	}))
	check(agent.EnableServiceMaintenance("w1", "deploy"))
	checks := must(health.Checks("web", nil))
	fmt.Println("checks:", len(checks), checks.AggregatedStatus())
	node := must(client.Catalog().Nodes(nil))[0].Node
	fmt.Println("node:", must(client.Catalog().Node(node, nil)).Services["w1"].Service)
	check(agent.ServiceDeregister("w1"))
	fmt.Println("services:", must(client.Catalog().Services(nil)))

	_, err = kv.Put(&api.KVPair{Key: "app/color", Value: []byte("red")}, nil)
	check(err)
	pair := must(kv.Get("app/color", nil))
	pair.Value = []byte("blue")
	fmt.Println("cas:", must(kv.CAS(pair, nil)), must(kv.CAS(pair, nil)))
	fmt.Println("list:", string(must(kv.List("app/", nil))[0].Value), must(kv.Keys("", "/", nil)))
	_, _, err = client.Session().Create(nil, nil)
	fmt.Println("session:", err)
}
