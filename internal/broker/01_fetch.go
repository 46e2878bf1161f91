package broker

import (
	"context"
	"time"

	"gregor/internal/broker/convert"
	"gregor/internal/broker/fetch"
	"gregor/internal/network/server"
	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Fetch: versions 0-18 (KIP-98 isolation, KIP-227 sessions from 7, KIP-320 leader epochs from 9,
// KIP-392 preferred replica from 11, KIP-595 diverging epochs from 12, KIP-516 topic ids from 13,
// KIP-951 leaders from 16). Package fetch does the work. This file supplies the connection,
// permissions and quotas of a request. fetch/old.go has what is special for old clients.
//
// The records of a response are ranges of segment files, and are not read into memory. The first
// batch of the first partition with records is sent even if it exceeds the limits, so that a
// consumer always makes progress (KIP-74). Unknown partitions are answered last, and do not end a
// long poll.
//
// A follower reads up to the end of the log, and its fetch reports its position and broker epoch to
// the leader (KIP-903). Below the local log start offset, a consumer gets records from the remote
// tier, and a follower gets OFFSET_MOVED_TO_TIERED_STORAGE (KIP-405).
//
// Deviations from Kafka:
//   - A size limit never cuts a batch.
//   - A read_committed response lists only the aborted transactions in the range of its own
//     records.
//   - A new request in a session ends the long poll of the previous request, unless the session is
//     a follower's stream (package fetchstream).
//   - Only a follower itself can use its session, and a follower cannot use the session of a
//     consumer.
//   - Local records do not wait for remote records.
//   - A failure of the remote store is KAFKA_STORAGE_ERROR, not UNKNOWN_SERVER_ERROR.
func (b *Broker) fetch(_ context.Context, r *server.Request) {
	f := &servedFetch{Request: r, b: b, principal: r.Conn.Principal()}
	req := r.Body.(*kmsg.FetchRequest)
	r.CountFetch(fetch.IsFromFollower(req))
	if fetch.NeedsMessages(req) || fetch.NeedsOldCommits(req) && b.server.ServesOld() {
		b.fetches.ServeOld(&f.call, f, req)
		return
	}
	b.fetches.Serve(&f.call, f, req)
}

func (b *Broker) newFetchService() *fetch.Service {
	return fetch.New(fetch.Options{
		Replicas:     b.replicas,
		SessionSlots: b.config.Load().Int("max.incremental.fetch.session.cache.slots"),
		RemoteWait:   func() time.Duration { return b.config.Load().Millis("remote.fetch.max.wait.ms") },
		Converter:    b.converter,
		Now:          b.now,
		Logger:       b.log,
	})
}

// servedFetch implements [fetch.Request].
type servedFetch struct {
	*server.Request
	b *Broker
	// principal is saved when the request arrives, because the connection may reauthenticate during
	// a long poll.
	principal string
	call      fetch.Call
}

// Listener implements [fetch.Request].
func (f *servedFetch) Listener() string { return f.Conn.Listener() }

// Connection implements [fetch.Request].
func (f *servedFetch) Connection() uint64 { return f.Conn.Number() }

// Resume implements [fetch.Request].
func (f *servedFetch) Resume(t fetch.Task) bool { return f.b.server.Do(t) }

// AllowBlocking implements [fetch.Request].
func (f *servedFetch) AllowBlocking() { f.MayBlock = true }

// MayReplicate implements [fetch.Request].
func (f *servedFetch) MayReplicate() bool { return f.b.caller(f.Request).MayCluster(toAct) }

// MayRead implements [fetch.Request].
func (f *servedFetch) MayRead(byID bool, topic string, id [16]byte) bool {
	if f.b.authorizer == nil {
		return true
	}
	name := f.b.topicName(byID, topic, id)
	if byID && name == "" {
		return true
	}
	c := f.b.callerAt(f.principal, f.Conn.ClientHost(), f.Key)
	c.Conn = f.Conn
	c.ClientID = f.ClientID
	return c.May(toRead, topics, name)
}

// Access implements [fetch.Request].
func (f *servedFetch) Access() fetch.Access {
	if f.b.authorizer == nil {
		return fetch.Access{}
	}
	return fetch.Access{Principal: f.principal, Host: f.Conn.ClientHost(), ACLs: f.b.authorizer.Index()}
}

// MaxBytes implements [fetch.Request]. For a consumer, the limit is at most the largest burst that
// its quota allows. A larger response would always be throttled, so its records would never be
// sent.
func (f *servedFetch) MaxBytes(follower bool) int {
	maxBytes := int(f.b.fetchMaxBytes.Load())
	if follower || !f.b.quotas.fetched.IsOn() {
		return maxBytes
	}
	most, limited := f.b.quotas.fetched.Most(&accountsOf(f.Request).fetched, quotaClient(f.Request), f.b.now())
	if !limited {
		return maxBytes
	}
	return int(min(float64(maxBytes), most))
}

// Throttle implements [fetch.Request].
func (f *servedFetch) Throttle(follower bool, size int) (throttleMs int32, send bool) {
	if follower {
		f.FreeWork()
		return 0, true
	}
	if wait := f.CountWork(); wait > 0 {
		return int32(wait.Milliseconds()), false
	}
	if !f.b.quotas.fetched.IsOn() {
		return 0, true
	}
	wait, send := f.b.quotas.fetched.Ask(&accountsOf(f.Request).fetched, quotaClient(f.Request), float64(size), f.b.now())
	return int32(wait.Milliseconds()), send
}

// Client implements [fetch.OldRequest].
func (f *servedFetch) Client() convert.Client {
	return convert.Client{Context: f.Conn.Context(), Disconnect: f.Conn.CloseSlow}
}

// CountConversion implements [fetch.OldRequest].
func (f *servedFetch) CountConversion(took time.Duration, size int) (throttleMs int32) {
	forWork := workQuota{f.b.quotas.worked, f.b.now}.Count(f.Request, took)
	forBytes := f.b.quotas.fetched.Count(&accountsOf(f.Request).fetched, quotaClient(f.Request), float64(size), f.b.now())
	return int32(max(forWork, forBytes).Milliseconds())
}

// AddLeaders implements [fetch.Request].
func (f *servedFetch) AddLeaders(resp *wire.FetchResponse) {
	found := leaders{b: f.b, listener: f.Conn.Listener()}
	for i := range resp.Topics {
		topic := &resp.Topics[i]
		for j := range topic.Partitions {
			p := &topic.Partitions[j]
			if p.ErrorCode != kerr.NotLeaderForPartition.Code && p.ErrorCode != kerr.FencedLeaderEpoch.Code {
				continue
			}
			id, epoch := found.of(topic.Topic, topic.TopicID, p.Partition)
			if id >= 0 || epoch >= 0 {
				p.CurrentLeader = &wire.LeaderAndEpoch{ID: id, Epoch: epoch}
			}
		}
	}
	for _, n := range found.nodes {
		resp.NodeEndpoint = append(resp.NodeEndpoint, wire.FetchNode{ID: n.id, Host: n.host, Port: n.port, Rack: n.rack})
	}
}
