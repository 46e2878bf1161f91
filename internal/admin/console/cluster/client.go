package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"gregor/internal/admin/balance/connect"
	"gregor/internal/admin/balance/run"
	"gregor/internal/admin/doctor"
	"gregor/internal/protocol/lag"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
)

// brokerTimeout limits how long a page waits for an unresponsive broker.
const brokerTimeout = 3 * time.Second

// Dialer connects to a broker, with TLS if the listener has it.
type Dialer = func(ctx context.Context, addr string) (net.Conn, error)

// Client holds one session's connections and cached state. It is safe for concurrent use.
type Client struct {
	kafka    *kgo.Client
	options  []kgo.Opt
	forMoves run.Client

	// stateMu is held while the state is fetched, so that concurrent callers share one fetch.
	stateMu sync.Mutex
	state   *State
	stale   bool

	meter lag.Meter

	trendMu sync.Mutex
	trends  map[string]trend
}

// New returns a client of the broker at addr. It does not connect until the first request. A nil
// login means no SASL.
func New(addr string, dial Dialer, login sasl.Mechanism) (*Client, error) {
	options := []kgo.Opt{
		kgo.SeedBrokers(addr), kgo.ClientID(doctor.ConsoleClientID), kgo.DisableClientMetrics(),
		kgo.RequestRetries(1), kgo.RetryBackoffFn(func(int) time.Duration { return 10 * time.Millisecond }),
		kgo.MetadataMaxAge(30 * time.Second),
		kgo.Dialer(func(ctx context.Context, _, addr string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, brokerTimeout)
			defer cancel()
			return dial(ctx, addr)
		}),
	}
	if login != nil {
		options = append(options, kgo.SASL(login))
	}
	kafka, err := kgo.NewClient(options...)
	if err != nil {
		return nil, err
	}
	return &Client{
		kafka: kafka, options: options, forMoves: connect.Through(kafka), trends: map[string]trend{}, meter: lag.Meter{Count: true},
	}, nil
}

// Probe returns a new Kafka client with the same credentials and addr as its seed. The caller must
// close it.
func (c *Client) Probe(addr string, options ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(slices.Concat(c.options, options, []kgo.Opt{kgo.SeedBrokers(addr)})...)
}

// Close ends the connections.
func (c *Client) Close() { c.kafka.Close() }

// Request sends a request to the console's own broker, without retries. That broker forwards
// changes to the controller, and responds only after applying them, so the next page shows the
// change.
func (c *Client) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	return c.kafka.SeedBrokers()[0].Request(ctx, req)
}

// At returns a requestor for one broker. It may retry, so requests must be safe to repeat.
func (c *Client) At(id int32) kmsg.Requestor {
	return request.Func(func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
		resp, err := c.kafka.Broker(int(id)).RetriableRequest(ctx, req)
		if err != nil {
			return nil, fmt.Errorf("broker %d does not answer: %w", id, err)
		}
		return resp, nil
	})
}

// AskAll sends a request to each of the given brokers concurrently. It returns the responses that
// arrive in time, and the joined errors of the other brokers.
func AskAll[R kmsg.Response](ctx context.Context, c *Client, ids []int32, build func(id int32) kmsg.Request) (map[int32]R, error) {
	ctx, cancel := context.WithTimeout(ctx, brokerTimeout)
	defer cancel()
	responses, errs := make([]kmsg.Response, len(ids)), make([]error, len(ids))
	var wg sync.WaitGroup
	for i, id := range ids {
		wg.Go(func() { responses[i], errs[i] = c.At(id).Request(ctx, build(id)) })
	}
	wg.Wait()
	answered := map[int32]R{}
	for i, id := range ids {
		if errs[i] == nil {
			answered[id] = responses[i].(R)
		}
	}
	return answered, errors.Join(errs...)
}

// Produce writes a record, and sets its partition and offset. If r.Partition is negative, the
// partition is chosen from the key, as by Kafka's Java producer.
func (c *Client) Produce(ctx context.Context, r *kgo.Record) error {
	options := []kgo.Opt{
		kgo.AllowIdempotentProduceCancellation(), kgo.ProducerLinger(0), kgo.RecordRetries(10), kgo.MetadataMinAge(200 * time.Millisecond),
		kgo.ProducerBatchMaxBytes(64 << 20), // The topic's max.message.bytes decides.
	}
	if r.Partition >= 0 {
		options = append(options, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	}
	// Use a fresh producer. A cached producer could miss new partitions, or a topic that was
	// recreated under the same name.
	producer, err := kgo.NewClient(append(options, c.options...)...)
	if err != nil {
		return err
	}
	defer producer.Close()
	return producer.ProduceSync(ctx, r).FirstErr()
}

// Refusal converts an error code into an error that includes the broker's message, if any. It
// returns nil for code 0.
func Refusal(code int16, message *string) error {
	if code == 0 || message == nil || *message == "" {
		return kerr.ErrorForCode(code)
	}
	return brokerError{kerr.TypedErrorForCode(code), *message}
}

type brokerError struct {
	code    *kerr.Error
	message string
}

func (r brokerError) Error() string { return r.message + " (" + r.code.Message + ")" }
func (r brokerError) Unwrap() error { return r.code }
