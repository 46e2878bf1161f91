package feed

import (
	"errors"
	"slices"
	"strconv"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"
	"gregor/internal/tiered"
)

// creationWarningDelay is how long the topic's creation may fail before a warning is logged.
// Failures are normal until enough brokers have started.
const creationWarningDelay = 20 * time.Second

var errNoLeader = errors.New("the partition has no leader")

// followTopic watches the metadata of __remote_log_metadata, and updates the per-partition state
// and the fetchers when the topic or its leaders change.
func (f *Feed) followTopic() {
	fetchers := map[int32]*fetcher{}
	defer func() { stopFetchers(fetchers, nil) }()
	var followed *metadata.Topic
	for f.ctx.Err() == nil {
		topic := f.topic()
		if topic == nil {
			stopFetchers(fetchers, nil)
			f.replaceShards(metadata.UUID{}, nil)
			followed = nil
			f.create()
			continue
		}
		if followed == nil || topic.ID != followed.ID || len(topic.Partitions) != len(followed.Partitions) {
			stopFetchers(fetchers, nil)
			f.replaceShards(topic.ID, f.loadShards(topic))
		}
		if topic != followed {
			f.assign(fetchers, topic)
			followed = topic
		}
		select {
		case <-f.imageChanged:
		case <-f.ctx.Done():
		}
	}
}

// replaceShards replaces the in-memory state of all partitions of __remote_log_metadata. The caller
// must have stopped all fetchers.
func (f *Feed) replaceShards(id metadata.UUID, shards []*shard) {
	var old []*shard
	f.update(func() {
		old = f.shards
		f.topicID = id
		f.shards = shards
		f.unsaved = 0
	})
	for _, s := range old {
		f.problems.Clear(health.RemoteMetadataUnavailable, s.name())
		f.problems.Clear(health.RemoteMetadataDamaged, s.name())
		f.announce(s.state.Partitions())
	}
}

func (f *Feed) announce(changed []tiered.Partition) {
	if f.o.Changed == nil {
		return
	}
	for _, p := range changed {
		f.o.Changed(p)
	}
}

// assign starts one fetcher for each broker that leads partitions of __remote_log_metadata. It
// restarts a fetcher if its partitions or their leader epochs have changed.
func (f *Feed) assign(fetchers map[int32]*fetcher, topic *metadata.Topic) {
	byLeader := map[int32][]leadership{}
	for i, p := range topic.Partitions {
		byLeader[p.Leader] = append(byLeader[p.Leader], leadership{partition: int32(i), epoch: p.LeaderEpoch})
	}
	// Stop the old fetchers first, so that two goroutines never update the state of the same
	// partition.
	stopFetchers(fetchers, byLeader)
	for _, led := range byLeader[metadata.NoLeader] {
		f.noteFailure(f.shards[led.partition], errNoLeader)
	}
	for broker, led := range byLeader {
		if broker != metadata.NoLeader && fetchers[broker] == nil {
			fetchers[broker] = f.startFetcher(broker, led)
		}
	}
	f.update(func() {
		for i, p := range topic.Partitions {
			f.shards[i].leaderEpoch = p.LeaderEpoch
		}
	})
}

// stopFetchers stops each fetcher whose partitions or leader epochs differ from wanted[broker].
func stopFetchers(fetchers map[int32]*fetcher, wanted map[int32][]leadership) {
	for broker, running := range fetchers {
		if !slices.Equal(running.led, wanted[broker]) {
			running.stop()
			delete(fetchers, broker)
		}
	}
}

// create keeps requesting the creation of __remote_log_metadata until the topic is in the metadata
// or the feed is closed.
func (f *Feed) create() {
	defer f.problems.Clear(health.RemoteMetadataUnavailable, ident.RemoteLogTopic)
	began := time.Now()
	warned := false
	pause := newBackoff()
	for f.topic() == nil && f.ctx.Err() == nil {
		err := f.requestCreation()
		if err != nil && f.ctx.Err() == nil {
			f.problems.Set(health.RemoteMetadataUnavailable, ident.RemoteLogTopic, "cannot create it: "+err.Error())
			if !warned && time.Since(began) >= creationWarningDelay {
				warned = true
				f.o.Logger.Warn(
					"cannot create the topic that lists the remote segments, so nothing is copied; start more brokers, or lower its replication factor",
					"topic", ident.RemoteLogTopic, "replication_factor", f.o.ReplicationFactor, "error", err.Error())
			}
		}
		// A metadata change ends the pause, because it may add the topic or a missing broker.
		select {
		case <-time.After(pause.Next()):
		case <-f.imageChanged:
		case <-f.ctx.Done():
		}
	}
}

// requestCreation sends one request to create __remote_log_metadata. It sets retention and the
// other configs explicitly, because the cluster's defaults could lose or reject records.
func (f *Feed) requestCreation() error {
	topic := request.NewTopic(ident.RemoteLogTopic, f.o.Partitions, f.o.ReplicationFactor, map[string]string{
		"cleanup.policy":                 "delete",
		"retention.ms":                   "-1",
		"retention.bytes":                "-1",
		"remote.storage.enable":          "false",
		"min.insync.replicas":            strconv.Itoa(max(f.o.MinISR, 1)),
		"unclean.leader.election.enable": "false",
		"max.message.bytes":              "1048588",
	})
	return request.EnsureTopic(f.ctx, request.WithTimeout(f.o.Create, requestTimeout), topic, brokerTimeout)
}
