package store

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"gregor/internal/base/wake"
	"gregor/internal/broker/sequencer"
	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const clientsPrincipal = "the registry's principal"

// ClientOptions are the arguments of NewClient.
type ClientOptions struct {
	Topic string
	// ReplicationFactor is the most replicas of a new topic. The topic gets fewer if fewer brokers
	// run.
	ReplicationFactor int16
	// Follower is Confluent's leader.eligibility=false. A follower takes changes only while a
	// registry that is no follower runs, so followers alone never write to a mirrored topic.
	Follower bool

	// Any sends a request to a suitable broker, and To returns the requestor for one broker. The
	// connections must name sequencer.ClientSoftware in ApiVersions. To must never repeat a
	// request.
	Any    kmsg.Requestor
	To     func(broker int32) kmsg.Requestor
	Logger *slog.Logger
}

// Client implements [Cluster] for a registry that is no broker. The caller first calls Join until
// Join succeeds, and then runs Follow for as long as a Store uses the Client.
type Client struct {
	o      ClientOptions
	id     int32
	known  atomic.Pointer[clientMetadata]
	wanted chan struct{} // signals that the metadata may be stale
}

// NewClient returns a Client that has sent no request.
func NewClient(o ClientOptions) *Client {
	c := &Client{o: o, id: -2 - rand.Int32N(math.MaxInt32), wanted: make(chan struct{}, 1)}
	c.known.Store(&clientMetadata{})
	return c
}

// ID returns the value for [Options.NodeID]. The value is the id of no broker. If two clients pick
// the same id, they only end each other's turns.
func (c *Client) ID() int32 { return c.id }

// ClusterID returns the id of the Kafka cluster.
func (c *Client) ClusterID() string { return c.known.Load().clusterID }

func (c *Client) Leadership() Leadership        { return c.known.Load().leadership }
func (c *Client) CheckTopic() error             { return c.known.Load().unfit }
func (c *Client) SavedIDs() []metadata.SchemaID { return c.known.Load().savedIDs }
func (c *Client) IsServed() bool                { return true }
func (c *Client) Refresh()                      { wake.Up(c.wanted) }

// Broker implements [Cluster].
func (c *Client) Broker(id int32) Broker {
	broker := c.o.To(id)
	return Remote{Reads: broker, Writes: request.Func(func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
		step, ok := req.(*sequencer.Request)
		if !ok {
			return broker.Request(ctx, req)
		}
		resp, err := broker.Request(ctx, slowRequest{&sequencer.ClientRequest{Request: *step}})
		if err != nil {
			return nil, err
		}
		return &resp.(*sequencer.ClientResponse).Response, nil
	})}
}

// slowRequest implements kmsg.TimeoutRequest. The client library sends such requests on a separate
// connection, so reads do not wait behind a write.
type slowRequest struct{ *sequencer.ClientRequest }

var _ kmsg.TimeoutRequest = slowRequest{}

func (slowRequest) Timeout() int32 { return int32(sequencer.Timeout / time.Millisecond) }

func (c *Client) head(l Leadership, step sequencer.Step) sequencer.Head {
	return sequencer.Head{Step: step, BrokerID: c.id, TopicID: l.TopicID, LeaderEpoch: l.Epoch}
}

// Coordinators implements [Cluster]. If no coordinator is known, it asks again: the first group of
// a cluster may be that of another registry, which has joined since the last update. A known
// coordinator may be stale, because a former coordinator refuses requests about its former groups.
func (c *Client) Coordinators(ctx context.Context) ([]int32, error) {
	known := c.known.Load()
	if len(known.coordinators) > 0 {
		return known.coordinators, nil
	}
	fresh := &clientMetadata{leadership: known.leadership}
	err := c.describe(ctx, fresh)
	return fresh.coordinators, err
}

// SaveIDs implements [Cluster].
func (c *Client) SaveIDs(ctx context.Context, byContext map[string]int32) error {
	known := c.known.Load()
	if known.unfit != nil {
		return known.unfit
	}
	l := known.leadership
	text, _ := json.Marshal(byContext) // Encoding this type of map cannot fail.
	resp, err := c.Broker(l.Leader).Sequence(ctx, &sequencer.Request{Head: c.head(l, sequencer.SaveIDs), Batch: text})
	if err != nil {
		return err
	}
	return request.Answer(resp.ErrorCode, &resp.Text)
}

// ConfirmNoTopic implements [Cluster].
func (c *Client) ConfirmNoTopic(ctx context.Context) error {
	return explainCreateDenial(confirmNoTopic(ctx, c.o.Any, c.o.Topic), clientsPrincipal)
}

// CreateTopic implements [Cluster]. The controllers do not know that this registry uses the topic,
// so the topic gets deletion.protection instead of their guards, if the cluster has that setting.
func (c *Client) CreateTopic(ctx context.Context) error {
	replicas := int16(min(int(c.o.ReplicationFactor), max(1, c.known.Load().brokers)))
	protected := NewTopic(c.o.Topic, replicas)
	protected.Configs = append(protected.Configs,
		kmsg.CreateTopicsRequestTopicConfig{Name: config.DeletionProtectionKey, Value: new("true")})
	err := ensureTopic(ctx, c.o.Any, protected)
	if errors.Is(err, kerr.InvalidConfig) {
		err = ensureTopic(ctx, c.o.Any, NewTopic(c.o.Topic, replicas))
	}
	if err != nil {
		return fmt.Errorf("cannot create topic %s with %d replicas: %w", c.o.Topic, replicas, explainCreateDenial(err, clientsPrincipal))
	}
	if replicas < c.o.ReplicationFactor {
		c.o.Logger.Warn(
			"too few brokers run for kafkastore.topic.replication.factor; give the new topic more replicas when you add brokers",
			"topic", c.o.Topic, "replicas", replicas, "wanted", c.o.ReplicationFactor)
	}
	return nil
}
