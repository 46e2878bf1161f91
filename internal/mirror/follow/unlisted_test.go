package follow

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/selection"
	"gregor/internal/metadata"
	"gregor/internal/mirror"
	"gregor/internal/mirror/source"
	"gregor/internal/network/peer"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"
	"gregor/internal/protocol/wire"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// groupCluster answers as Apache Kafka does. Its only group is billing.
type groupCluster struct {
	coordinator int32 // 0 if there is none
	isListed    bool
	topic       string // the topic for which the group has offset 9, or ""
	isOwn       bool   // isOwn is set if a client has committed the offset at the target.
	refusal     int16  // the coordinator's error
	// offsetsTopic is the error of __consumer_offsets, and offsetsLeader its leader if there is no
	// error.
	offsetsTopic  *kerr.Error
	offsetsLeader int32
	isDown        bool
	delay         time.Duration // of each OffsetFetch
}

func (c groupCluster) to(broker int32) kmsg.Requestor {
	return request.Func(func(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
		if c.isDown {
			return nil, kerr.NetworkException
		}
		resp := req.ResponseKind()
		switch resp := resp.(type) {
		case *kmsg.MetadataResponse:
			resp.Topics = []kmsg.MetadataResponseTopic{{Topic: new(ident.OffsetsTopic), ErrorCode: c.offsetsTopic.Code}}
		case *kmsg.ListGroupsResponse:
			if broker == c.coordinator && c.isListed {
				resp.Groups = []kmsg.ListGroupsResponseGroup{{Group: "billing"}}
			}
		case *kmsg.OffsetFetchResponse:
			time.Sleep(c.delay)
			resp.ErrorCode = c.refusal
			if broker != c.coordinator {
				resp.ErrorCode = kerr.NotCoordinator.Code
			} else if c.topic != "" {
				partitions := []kmsg.OffsetFetchResponseTopicPartition{{Offset: 9}}
				resp.Topics = []kmsg.OffsetFetchResponseTopic{{Topic: c.topic, Partitions: partitions}}
			}
			if c.isOwn {
				ownCommit(resp)
			}
		}
		return resp, nil
	})
}

// ownCommit makes a response say that a client has committed the group's offset for orders.
func ownCommit(resp *kmsg.OffsetFetchResponse) {
	topic := kmsg.OffsetFetchResponseGroupTopic{Topic: "orders", Partitions: []kmsg.OffsetFetchResponseGroupTopicPartition{{Offset: 9}}}
	resp.Version = 8
	resp.Groups = []kmsg.OffsetFetchResponseGroup{{Group: "billing", Topics: []kmsg.OffsetFetchResponseGroupTopic{topic}}}
	wire.SetOwnUse(&resp.Groups[0].UnknownTags)
}

// firstRound returns a complete round of a mirror that has just resumed, and follows orders.
func firstRound(t *testing.T, from, target groupCluster) *round {
	delta := metadata.NewDelta(metadata.NewImage("target"))
	kit.Must(t, delta.Apply(&metadata.RegisterBrokerRecord{BrokerID: 1}))
	image := delta.Image(0, 0)
	f := &Follower{
		target:   &Target{Client: target.to, Image: func() *metadata.Image { return image }},
		atSource: from.to,
		groups:   &selection.Selection{},
	}
	view := &source.View{Brokers: []int32{1, 2}, Topics: map[string]*source.Topic{}}
	if from.offsetsTopic == nil {
		view.Topics[ident.OffsetsTopic] = &source.Topic{Leaders: []source.Leader{{ID: from.offsetsLeader}}}
	}
	return &round{Follower: f, isComplete: true, view: view, following: []*source.Topic{{SourceTopic: mirror.SourceTopic{Name: "orders"}}}}
}

func TestAGroupThatWasCopiedIsMissingUntilItsCoordinatorAnswers(t *testing.T) {
	hidden, absent := kerr.TopicAuthorizationFailed, kerr.UnknownTopicOrPartition
	copied := groupCluster{coordinator: 1, isListed: true, topic: "orders"}
	const missing = "no broker of the source answers for group billing"
	for name, c := range map[string]struct {
		source, target groupCluster
		groups         int
		err            string
	}{
		"it is listed":          {groupCluster{coordinator: 2, isListed: true, topic: "orders", offsetsTopic: hidden}, copied, 1, ""},
		"it has no coordinator": {groupCluster{offsetsTopic: hidden}, copied, 0, missing},
		"its leader is new":     {groupCluster{offsetsLeader: 2}, copied, 0, missing},
		"it is being loaded": {
			groupCluster{coordinator: 2, refusal: kerr.CoordinatorLoadInProgress.Code, offsetsTopic: hidden}, copied, 0, missing,
		},
		"it moved during the listing": {groupCluster{coordinator: 2, topic: "orders", offsetsTopic: hidden}, copied, 1, ""},
		"it was deleted":              {groupCluster{coordinator: 2, offsetsTopic: hidden}, copied, 0, ""},
		"it is not found": {
			groupCluster{coordinator: 1, refusal: kerr.GroupIDNotFound.Code, offsetsTopic: hidden}, copied, 0, "",
		},
		"the permission has been taken": {
			groupCluster{coordinator: 1, refusal: kerr.GroupAuthorizationFailed.Code, offsetsTopic: hidden}, copied, 0, "",
		},
		"the source has never had a group": {groupCluster{offsetsTopic: absent}, copied, 0, ""},
		"it reads another topic here": {
			groupCluster{offsetsTopic: hidden}, groupCluster{coordinator: 1, isListed: true, topic: "own"}, 0, "",
		},
		"clients have committed it here": {
			groupCluster{offsetsTopic: hidden}, groupCluster{coordinator: 1, isListed: true, isOwn: true}, 0, "",
		},
		"it was never copied":        {groupCluster{offsetsLeader: -1}, groupCluster{}, 0, "__consumer_offsets-0; that partition needs"},
		"the target does not answer": {groupCluster{offsetsTopic: hidden}, groupCluster{isDown: true}, 0, "cannot be compared"},
	} {
		r := firstRound(t, c.source, c.target)
		groups, areListed := r.readGroups(t.Context())
		got := strings.Join(r.Errors, "\n")
		if len(groups) != c.groups || !strings.Contains(got, c.err) || (got == "") != (c.err == "") || areListed != (c.err == "") {
			t.Errorf("%s: got %d groups and the errors %q, complete: %t; want %d and %q",
				name, len(groups), got, areListed, c.groups, c.err)
		}
	}
}

func TestAnOrdinaryRoundListsTheGroupsHereOnlyIfOneIsMissing(t *testing.T) {
	listed := groupCluster{coordinator: 2, isListed: true, topic: "orders", offsetsLeader: 2}
	for name, c := range map[string]struct {
		source                 groupCluster
		hadAllGroups, isSpared bool
	}{
		"it stays listed":        {listed, true, true},
		"it is no longer listed": {groupCluster{offsetsLeader: 2}, true, false},
		"the round is the first": {listed, false, false},
	} {
		r := firstRound(t, c.source, groupCluster{isDown: true})
		r.isComplete = false
		r.hadAllGroups = c.hadAllGroups
		r.committed = map[string]copiedGroup{"billing": {}}
		// Only a round that does not ask the target can succeed.
		if _, areListed := r.readGroups(t.Context()); areListed != c.isSpared {
			t.Errorf("%s: the listing is complete: %t, want %t", name, areListed, c.isSpared)
		}
	}
}

func TestSlowBrokersAreAskedForAGroupSideBySide(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		copied := groupCluster{coordinator: 1, isListed: true, topic: "orders"}
		r := firstRound(t, groupCluster{coordinator: 2, offsetsLeader: 2, delay: time.Second}, copied)
		began := time.Now()
		r.readGroups(t.Context())
		if took := time.Since(began); took != time.Second {
			t.Errorf("two brokers that need a second each take %v of simulated time", took)
		}
	})
}

// No broker tells the offsets of a share group if the source has none, or has turned them off.
func TestAShareGroupIsGoneWithItsFeature(t *testing.T) {
	turnedOff := source.Refusal(kerr.UnsupportedVersion.Code, nil, "")
	for _, refusal := range []error{turnedOff, fmt.Errorf("broker 1: %w", peer.ErrUnsupported)} {
		if !isFinal(source.Group{IsShare: true, Err: refusal}) || isFinal(source.Group{Err: refusal}) {
			t.Errorf("the error %q must end the search for a share group, and for no other group", refusal)
		}
	}
}
