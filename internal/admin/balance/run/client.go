package run

import (
	"context"
	"sync"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Client returns a requestor for a broker. The requestor must choose the request version, and abort
// a request when its context ends. A Client and its requestors must be safe for concurrent use.
type Client func(broker int32) kmsg.Requestor

// AnyBroker is passed to a Client instead of a broker id if any responsive broker will do. That
// includes requests for the controller, which every broker forwards. The Client should keep using
// one broker for as long as it responds, because another broker may have older metadata.
const AnyBroker int32 = -1

const (
	// anyBrokerTimeout limits a request to AnyBroker. It is long, so that the Client can give up on
	// an unresponsive broker and try another.
	anyBrokerTimeout = 2 * time.Minute
	oneBrokerTimeout = 20 * time.Second
	// controllerTimeoutMs is how long a broker may wait for the controller.
	controllerTimeoutMs = 15_000
	// brokersAtOnce is the number of brokers that are asked at the same time.
	brokersAtOnce = 32
	// batchSize is the maximum number of topics or partitions per request. It stays well below the
	// controller's limit of 10,000 metadata records per request.
	batchSize = 1000
)

// to returns the requestor for a broker, with a timeout for each request.
func (c Client) to(broker int32) kmsg.Requestor {
	if broker == AnyBroker {
		return request.WithTimeout(c(broker), anyBrokerTimeout)
	}
	return request.WithTimeout(c(broker), oneBrokerTimeout)
}

// needing returns the ErrorFunc for a request that needs the given permission on the cluster. If
// the request is denied, the error names that permission.
func needing(operation string) request.ErrorFunc {
	return func(code int16, message *string) error { return answer(code, message, Denied{Operation: operation}) }
}

// answer converts the error code of a response to an error. For an authorization failure it returns
// its last argument, which names the missing permission.
func answer(code int16, message *string, needs Denied) error {
	if code == kerr.ClusterAuthorizationFailed.Code || code == kerr.TopicAuthorizationFailed.Code {
		return &needs
	}
	return request.Answer(code, message)
}

// askEach calls ask() concurrently for the brokers, and passes each result to use(), one result at
// a time.
func askEach[T any](brokers []int32, ask func(broker int32) (T, error), use func(broker int32, result T, err error)) {
	var (
		asking sync.WaitGroup
		using  sync.Mutex
	)
	slots := make(chan struct{}, brokersAtOnce)
	for _, broker := range brokers {
		slots <- struct{}{}
		asking.Go(func() {
			result, err := ask(broker)
			using.Lock()
			use(broker, result, err)
			using.Unlock()
			<-slots
		})
	}
	asking.Wait()
}

// sleep waits, and returns the error of ctx if that ends first.
func sleep(ctx context.Context, d time.Duration) error {
	if !clock.Sleep(ctx, d) {
		return ctx.Err()
	}
	return nil
}
