package connect

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// maxOthers is the number of other brokers that anyBroker tries after a request to its current
	// broker fails.
	maxOthers = 8
	// refreshTimeout limits the metadata request that refreshes broker addresses after a failure.
	refreshTimeout = 3 * time.Second
)

// Through adapts a franz-go client to a run.Client, which is a function that returns the requestor
// for a broker id. A negative id selects any broker.
//
// Unlike kgo.Client.Request, these requestors never split a request among brokers. A request to a
// stopped broker fails immediately. A request to a broker that does not respond fails after the
// client's request timeout.
func Through(kafka *kgo.Client) func(broker int32) kmsg.Requestor {
	anyOne := &anyBroker{kafka: kafka}
	return func(broker int32) kmsg.Requestor {
		if broker < 0 {
			return anyOne
		}
		return oneBroker{kafka: kafka, id: broker}
	}
}

// oneBroker sends requests to one specific broker.
type oneBroker struct {
	kafka *kgo.Client
	id    int32
}

// Request sends req to the broker. After a failure other than a timeout, it refreshes the brokers'
// addresses and tries once more, because the broker may have restarted at another address.
func (b oneBroker) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	broker := b.kafka.Broker(int(b.id))
	resp, err := broker.Request(ctx, req)
	if err != nil && ctx.Err() == nil && !isTimeout(err) {
		refreshAddresses(ctx, b.kafka)
		resp, err = broker.Request(ctx, req)
	}
	if err != nil {
		return nil, fmt.Errorf("broker %d does not answer: %w", b.id, err)
	}
	return resp, nil
}

// anyBroker sends requests to an arbitrary broker, and keeps using that broker as long as it
// responds. Brokers apply metadata at different times, so alternating between them would make the
// cluster appear to go back in time.
type anyBroker struct {
	kafka *kgo.Client

	mu    sync.Mutex
	usual *kgo.Broker // usual is the broker to try first. It is nil before the first response.
}

func (a *anyBroker) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	usual, err := a.usualBroker(ctx)
	if err != nil {
		return nil, err
	}
	resp, err := a.ask(ctx, usual, req)
	if err == nil || ctx.Err() != nil {
		return resp, err
	}
	for _, other := range a.others() {
		resp, otherErr := a.ask(ctx, other, req)
		if otherErr == nil || ctx.Err() != nil {
			return resp, otherErr
		}
	}
	return nil, err
}

// usualBroker returns the broker to try first. Initially that is the seed broker that responds
// fastest, so a wrong address or password is detected here.
func (a *anyBroker) usualBroker(ctx context.Context) (*kgo.Broker, error) {
	a.mu.Lock()
	usual := a.usual
	a.mu.Unlock()
	if usual != nil {
		return usual, nil
	}
	seeds := a.kafka.SeedBrokers()
	first, err := firstToAnswer(ctx, seeds)
	if err != nil {
		return nil, err
	}
	// Discover the other brokers now, as fallbacks in case the first broker stops. Each call of
	// refreshAddresses asks the next seed broker, so try once per seed.
	for range seeds {
		if len(a.kafka.DiscoveredBrokers()) > 0 {
			break
		}
		refreshAddresses(ctx, a.kafka)
	}
	return first, nil
}

// firstToAnswer queries all brokers concurrently, and returns the first that responds.
func firstToAnswer(ctx context.Context, brokers []*kgo.Broker) (*kgo.Broker, error) {
	type answer struct {
		broker *kgo.Broker
		err    error
	}
	answers := make(chan answer, len(brokers))
	for _, broker := range brokers {
		// The goroutine ends with its request, at the latest when the client is closed.
		go func() {
			_, err := broker.Request(ctx, request.NewMetadata())
			answers <- answer{broker, err}
		}()
	}
	var err error
	for range brokers {
		got := <-answers
		if got.err == nil {
			return got.broker, nil
		}
		// Prefer a Kafka error, such as a refused login, because it is more informative than a
		// connection error.
		if err == nil || errors.As(got.err, new(*kerr.Error)) {
			err = got.err
		}
	}
	return nil, err
}

// ask sends a request to a broker. If the broker responds, later requests try it first.
func (a *anyBroker) ask(ctx context.Context, broker *kgo.Broker, req kmsg.Request) (kmsg.Response, error) {
	resp, err := broker.Request(ctx, req)
	if err != nil {
		return nil, err
	}
	next := broker
	code := controllerError(resp)
	if code == kerr.RequestTimedOut.Code {
		// The broker may be cut off from the controller, and so have stale metadata. Switch to
		// another broker.
		next = a.others()[0]
	}
	a.mu.Lock()
	a.usual = next
	a.mu.Unlock()
	if code == kerr.NotController.Code {
		// In ZooKeeper mode Apache Kafka's brokers do not forward requests. Let kgo find the
		// controller.
		return a.kafka.Request(ctx, req)
	}
	return resp, nil
}

// others returns some brokers to try, in random order. There is at least one.
func (a *anyBroker) others() []*kgo.Broker {
	brokers := a.kafka.DiscoveredBrokers()
	rand.Shuffle(len(brokers), func(i, j int) { brokers[i], brokers[j] = brokers[j], brokers[i] })
	brokers = brokers[:min(len(brokers), maxOthers)]
	return append(brokers, a.kafka.SeedBrokers()...)
}

// controllerError returns the error code of a response about reassignments or leader elections,
// which the controller handles. It returns 0 for other responses.
func controllerError(resp kmsg.Response) int16 {
	switch r := resp.(type) {
	case *kmsg.ListPartitionReassignmentsResponse:
		return r.ErrorCode
	case *kmsg.AlterPartitionAssignmentsResponse:
		return r.ErrorCode
	case *kmsg.ElectLeadersResponse:
		if r.ErrorCode == 0 && len(r.Topics) > 0 && len(r.Topics[0].Partitions) > 0 {
			return r.Topics[0].Partitions[0].ErrorCode
		}
		return r.ErrorCode
	}
	return 0
}

// refreshAddresses lets the client learn where the brokers are now.
func refreshAddresses(ctx context.Context, kafka *kgo.Client) {
	ctx, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()
	_, _ = kafka.Request(ctx, request.NewMetadata()) // if it fails, the old addresses stay
}

func isTimeout(err error) bool {
	var timeout interface{ Timeout() bool }
	return errors.As(err, &timeout) && timeout.Timeout()
}
