// Orders writes three orders to the topic "orders", and reads them in the group "billing".
package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run() error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	options, err := connection()
	if err != nil {
		return err
	}
	written, err := produce(ctx, options)
	if err != nil {
		return fmt.Errorf("cannot write: %w", err)
	}
	if err := consume(ctx, options, written); err != nil {
		return fmt.Errorf("cannot read: %w", err)
	}
	return nil
}

// connection returns the options that the producer and the consumer share.
func connection() ([]kgo.Opt, error) {
	servers := cmp.Or(os.Getenv("KAFKA_BOOTSTRAP_SERVERS"), "localhost:9092")
	options := []kgo.Opt{kgo.SeedBrokers(strings.Split(servers, ",")...)}
	user := os.Getenv("KAFKA_USERNAME")
	if user == "" {
		return options, nil
	}
	certificate, err := os.ReadFile(os.Getenv("KAFKA_CA_FILE"))
	if err != nil {
		return nil, fmt.Errorf("KAFKA_CA_FILE: %w", err)
	}
	authorities := x509.NewCertPool()
	if !authorities.AppendCertsFromPEM(certificate) {
		return nil, errors.New("KAFKA_CA_FILE contains no certificate")
	}
	return append(options,
		kgo.DialTLSConfig(&tls.Config{RootCAs: authorities}),
		kgo.SASL(scram.Auth{User: user, Pass: os.Getenv("KAFKA_PASSWORD")}.AsSha512Mechanism()),
	), nil
}

type position struct {
	partition int32
	offset    int64
}

// produce writes the orders, and returns the position of each.
func produce(ctx context.Context, options []kgo.Opt) (map[position]bool, error) {
	client, err := kgo.NewClient(append(options,
		kgo.DefaultProduceTopic("orders"),
		kgo.RecordDeliveryTimeout(20*time.Second), // by default the client retries without end
	)...)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	// Ping reports a wrong address, certificate or password at once.
	if err := client.Ping(ctx); err != nil {
		return nil, err
	}

	results := client.ProduceSync(ctx,
		kgo.KeyStringRecord("ann", "2 coffees"),
		kgo.KeyStringRecord("bob", "1 tea"),
		kgo.KeyStringRecord("eve", "3 cakes"),
	)
	written := map[position]bool{}
	for _, result := range results {
		if result.Err != nil {
			return nil, result.Err
		}
		r := result.Record
		fmt.Printf("wrote %s to partition %d at offset %d\n", r.Key, r.Partition, r.Offset)
		written[position{r.Partition, r.Offset}] = true
	}
	return written, nil
}

// consume prints orders until it has seen all unread ones. A service would loop until ctx ends.
func consume(ctx context.Context, options []kgo.Opt, unread map[position]bool) error {
	client, err := kgo.NewClient(append(options,
		kgo.ConsumerGroup("billing"), // a new group begins with the oldest record
		kgo.ConsumeTopics("orders"),
		kgo.DisableAutoCommit(),
	)...)
	if err != nil {
		return err
	}
	defer client.Close()

	for len(unread) > 0 {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		for _, r := range fetches.Records() {
			fmt.Printf("read %s: %s\n", r.Key, r.Value)
			delete(unread, position{r.Partition, r.Offset})
		}
		// Commit only after the records were handled.
		if err := client.CommitUncommittedOffsets(ctx); err != nil {
			return err
		}
	}
	return nil
}
