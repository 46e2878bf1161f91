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
	// maxOthers is how many more brokers get a request for any broker after the usual one has failed.
	maxOthers = 8
	// refreshTimeout bounds a look for new addresses after a failure.
	refreshTimeout = 3 * time.Second
)

// Through returns a run.Client that sends its requests with kafka. A negative id stands for any broker. A request is sent whole,
// where kgo would split it, and fails without a wait if its broker is stopped. If the broker is silent, it fails after the client's
// request timeout.
func Through(kafka *kgo.Client) func(broker int32) kmsg.Requestor {
	anyOne := &anyBroker{kafka: kafka}
	return func(broker int32) kmsg.Requestor {
		if broker < 0 {
			return anyOne
		}
		return oneBroker{kafka: kafka, id: broker}
	}
}

// oneBroker sends requests to the broker with an id.
type oneBroker struct {
	kafka *kgo.Client
	id    int32
}

// Request tries twice, because a broker that has restarted has closed its connections, and may have another address.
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

// anyBroker stays with one broker as long as that answers. Brokers learn of a change at different times, so the cluster would seem
// to go back and forth if they took turns.
type anyBroker struct {
	kafka *kgo.Client

	mu    sync.Mutex
	usual *kgo.Broker // nil before the first answer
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

// usualBroker begins with the first to answer among the addresses that the client was given. A wrong address or password fails here.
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
	// The other brokers are needed if that one stops. For this the client asks its addresses in turn.
	for range seeds {
		if len(a.kafka.DiscoveredBrokers()) > 0 {
			break
		}
		refreshAddresses(ctx, a.kafka)
	}
	return first, nil
}

// firstToAnswer asks all brokers at once, so that a silent one holds nothing up.
func firstToAnswer(ctx context.Context, brokers []*kgo.Broker) (*kgo.Broker, error) {
	type answer struct {
		broker *kgo.Broker
		err    error
	}
	answers := make(chan answer, len(brokers))
	for _, broker := range brokers {
		go func() { // ends with the request, at the latest when the client is closed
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
		// A refused login says more than a refused connection.
		if err == nil || errors.As(got.err, new(*kerr.Error)) {
			err = got.err
		}
	}
	return nil, err
}

// ask sends a request to a broker, and makes that the usual one if it answers.
func (a *anyBroker) ask(ctx context.Context, broker *kgo.Broker, req kmsg.Request) (kmsg.Response, error) {
	resp, err := broker.Request(ctx, req)
	if err != nil {
		return nil, err
	}
	next := broker
	code := controllerError(resp)
	if code == kerr.RequestTimedOut.Code {
		// The broker may be cut off from the controller. Then its metadata stays old, too.
		next = a.others()[0]
	}
	a.mu.Lock()
	a.usual = next
	a.mu.Unlock()
	if code == kerr.NotController.Code {
		// Apache Kafka's brokers on ZooKeeper do not forward. The client finds their controller.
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

// controllerError is the error code of a response that only the controller can give, else 0.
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
