package gregor_test

import (
	"context"
	"fmt"
	"time"

	"gregor"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// newProducer returns a client that writes to the topic orders, and soon notices a new leader.
func newProducer(c *gregor.Cluster, options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(c.Addrs()...), kgo.DefaultProduceTopic("orders"),
		kgo.AllowAutoTopicCreation(), kgo.MetadataMinAge(50*time.Millisecond))...)
	check(err)
	return client
}

func send(ctx context.Context, client *kgo.Client, value string) {
	r, err := client.ProduceSync(ctx, kgo.StringRecord(value)).First()
	check(err)
	fmt.Println(value, "has offset", r.Offset)
}

// Three nodes with TLS and a user.
func ExampleStartCluster() {
	ctx := context.Background()
	c, err := gregor.StartCluster(ctx, gregor.ClusterConfig{TLS: true, Users: map[string]string{"alice": "secret"}})
	check(err)
	defer c.Close()

	client := newProducer(c, kgo.DialTLSConfig(c.TLSConfig()), kgo.SASL(scram.Auth{User: "alice", Pass: "secret"}.AsSha512Mechanism()))
	defer client.Close()
	send(ctx, client, "first")
	// Output: first has offset 0
}

// A producer without idempotence writes a record twice if the acknowledgement is lost.
func ExampleCluster_Inject() {
	ctx := context.Background()
	c, err := gregor.StartCluster(ctx, gregor.ClusterConfig{Nodes: 1})
	check(err)
	defer c.Close()
	client := newProducer(c, kgo.DisableIdempotentWrite())
	defer client.Close()
	send(ctx, client, "first")

	lost, err := c.Inject(gregor.Fault{API: "Produce", Response: true, Drop: true, Count: 1})
	check(err)
	send(ctx, client, "second")
	fmt.Println("lost responses:", lost.Hits())
	// Output:
	// first has offset 0
	// second has offset 2
	// lost responses: 1
}

// A producer carries on when the leader of its partition crashes.
func ExampleNode_Kill() {
	ctx := context.Background()
	c, err := gregor.StartCluster(ctx, gregor.ClusterConfig{})
	check(err)
	defer c.Close()
	client := newProducer(c)
	defer client.Close()
	send(ctx, client, "first")

	leader, err := c.Leader(ctx, "orders", 0)
	check(err)
	leader.Kill()
	send(ctx, client, "second")

	check(leader.Start(ctx))
	check(c.Settle(ctx)) // its replica is in sync again
	// Output:
	// first has offset 0
	// second has offset 1
}
