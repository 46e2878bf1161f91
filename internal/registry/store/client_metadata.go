package store

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/broker/sequencer"
	"gregor/internal/metadata"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// settleTime is how long Join waits for one more broker before it creates a topic with too few
	// replicas. Brokers that are started together with the registry join within that time.
	settleTime = 2 * time.Second
	// metadataTimeout leaves time for a first connection, with its handshake and login.
	metadataTimeout = 5 * time.Second
	// warnInterval is the least time between two warnings that changes are refused.
	warnInterval = time.Minute
)

var errOnlyFollowers = errors.New("this registry has leader.eligibility=false, and no registry without that setting runs; start one")

// clientMetadata is what a Client knows about its cluster. It is immutable once it is published.
type clientMetadata struct {
	clusterID    string
	brokers      int
	leadership   Leadership
	coordinators []int32
	savedIDs     []metadata.SchemaID
	unfit        error // why no change can be written, or nil
}

// Join loads the metadata, and creates the topic if the topic does not exist.
func (c *Client) Join(ctx context.Context) error {
	for before := 0; ; {
		if err := c.update(ctx); err != nil || c.Leadership().exists() {
			return err
		}
		brokers := c.known.Load().brokers
		if brokers >= int(c.o.ReplicationFactor) || brokers == before {
			break
		}
		before = brokers
		clock.Sleep(ctx, settleTime)
	}
	if err := c.CreateTopic(ctx); err != nil {
		return err
	}
	return request.Retry(ctx, controllerTimeout, func() error {
		if err := c.update(ctx); err != nil || c.Leadership().exists() {
			return err
		}
		return request.Transient(kerr.UnknownTopicOrPartition)
	})
}

// Follow keeps the metadata current until ctx ends, and logs why changes are refused.
func (c *Client) Follow(ctx context.Context) {
	idle := time.NewTicker(idleInterval)
	defer idle.Stop()
	var warned time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.wanted:
		case <-idle.C:
		}
		err := cmp.Or(c.update(ctx), c.CheckTopic())
		if err != nil && ctx.Err() == nil && time.Since(warned) > warnInterval {
			warned = time.Now()
			c.o.Logger.Warn("the schema registry cannot take changes", "topic", c.o.Topic, "error", err.Error())
		}
	}
}

// update asks any broker for the leader of the topic, and asks that leader for the rest.
func (c *Client) update(ctx context.Context) error {
	resp, err := request.Metadata(ctx, request.WithTimeout(c.o.Any, metadataTimeout), c.o.Topic)
	if err != nil {
		return err
	}
	next := &clientMetadata{clusterID: *cmp.Or(resp.ClusterID, new("")), brokers: len(resp.Brokers)}
	next.leadership, err = c.leadershipIn(resp)
	if err == nil && next.leadership.exists() {
		err = c.describe(ctx, next)
	}
	if err == nil {
		c.known.Store(next)
	}
	return err
}

func (c *Client) leadershipIn(resp *kmsg.MetadataResponse) (none Leadership, _ error) {
	if len(resp.Topics) != 1 || len(resp.Brokers) == 0 {
		return none, request.ErrIncomplete
	}
	topic := resp.Topics[0]
	switch topic.ErrorCode {
	case kerr.UnknownTopicOrPartition.Code:
		return none, nil
	case kerr.TopicAuthorizationFailed.Code:
		return none, fmt.Errorf("%s needs the ACLs Read and Write on topic %s", clientsPrincipal, c.o.Topic)
	}
	for _, p := range topic.Partitions {
		if p.Partition == 0 && p.Leader != metadata.NoLeader {
			return Leadership{Topic: c.o.Topic, TopicID: topic.TopicID, Leader: p.Leader, Epoch: p.LeaderEpoch}, nil
		}
	}
	return none, cmp.Or(request.Answer(topic.ErrorCode, nil), request.Transient(errOffline(c.o.Topic)))
}

// describe completes the metadata with the description from the topic's leader.
func (c *Client) describe(ctx context.Context, m *clientMetadata) error {
	l := m.leadership
	leader := request.WithTimeout(c.o.To(l.Leader), answerTimeout)
	versions, err := request.APIVersions(ctx, leader, sequencer.ClientSoftware, "1", request.Answer)
	if err != nil {
		return fmt.Errorf("broker %d leads topic %s, but does not answer at its advertised address: %w", l.Leader, l.Topic, err)
	}
	if !request.Supports(versions, sequencer.ClientKey, 0) {
		m.unfit = errForeignLeader(l)
		return nil
	}
	req := &sequencer.ClientRequest{Request: sequencer.Request{Head: c.head(l, sequencer.DescribeAsWriter)}}
	if c.o.Follower {
		req.Step = sequencer.Describe
	}
	var d description
	resp, err := request.Send[*sequencer.ClientResponse](ctx, leader, answerTimeout, req)
	if err == nil {
		err = cmp.Or(request.Answer(resp.ErrorCode, &resp.Text), json.Unmarshal([]byte(resp.Text), &d))
	}
	if err != nil {
		return fmt.Errorf("broker %d does not describe topic %s: %w", l.Leader, l.Topic, err)
	}
	m.leadership.uncleanEpoch = d.UncleanEpoch
	m.coordinators = d.Coordinators
	for _, context := range slices.Sorted(maps.Keys(d.SavedIDs)) {
		m.savedIDs = append(m.savedIDs, metadata.SchemaID{Context: context, Highest: d.SavedIDs[context]})
	}
	switch {
	case d.Unfit != "":
		m.unfit = errors.New(d.Unfit)
	case !d.HasWriter:
		m.unfit = errOnlyFollowers
	}
	return nil
}
