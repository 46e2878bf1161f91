package broker

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"gregor/internal/log"
	"gregor/internal/replica"
	"gregor/internal/server"
	"gregor/internal/wire"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Fetch: versions 4-18 (KIP-98 isolation, KIP-227 sessions from 7, KIP-320 leader epochs from 9, KIP-392 preferred
// replica from 11, KIP-595 diverging epochs from 12, KIP-516 topic ids from 13, KIP-951 leaders from 16).
//
// The records of a response are ranges of segment files. They are not read into memory. KIP-74: the first batch of the
// first partition with records is sent even if it exceeds the limits, so that a consumer always makes progress.
//
// Unknown partitions are answered last, and a long poll does not end because of them.
//
// Deviations: a limit never cuts a batch, and a read_committed response lists only the aborted transactions in the range
// of its own records.
//
// The fetch of a follower reads up to the end of the log, and tells the leader the follower's position (KIP-903: with
// its broker epoch).
func (b *Broker) fetch(_ context.Context, r *server.Request) {
	req := r.Body.(*kmsg.FetchRequest)
	if req.IsolationLevel < 0 || req.IsolationLevel > 1 {
		r.ReplyFetch(refusedFetch(req))
		return
	}
	f := &fetchState{
		b: b, r: r, version: req.Version,
		maxBytes:  int(min(max(req.MaxBytes, 0), b.fetchMaxBytes.Load())),
		committed: req.IsolationLevel == 1,
	}
	f.follower = followerOf(req)
	f.limitBytes()
	f.minBytes = min(int64(req.MinBytes), int64(f.maxBytes))
	if f.follower != nil && !b.caller(r).MayCluster(toAct) {
		r.ReplyFetch(deniedFetch(req))
		return
	}
	if f.follower == nil && req.Version >= 11 {
		f.one.client = replica.ClientRead{Rack: cloneString(req.Rack), Listener: r.Conn.Listener()}
		f.client = &f.one.client
	}
	var sessionError *kerr.Error
	if f.session, f.create, sessionError = b.sessions.begin(req); sessionError != nil {
		r.ReplyFetch(&wire.FetchResponse{Version: req.Version, ErrorCode: sessionError.Code})
		return
	}
	if f.session != nil && f.follower != nil && f.session.follower != nil {
		f.followerFetch(time.Duration(max(req.MaxWaitMillis, 0)) * time.Millisecond)
		return
	}
	f.gather(req)
	f.unknownLast()
	out, ready := f.read()
	// The first fetch of a follower's session is answered at once. The next ones belong to the session, where a new
	// leader or new records end the long poll.
	if ready || req.MaxWaitMillis <= 0 || f.create && f.follower != nil {
		f.reply(out)
		return
	}
	closeRecords(out)
	f.wait(time.Duration(req.MaxWaitMillis) * time.Millisecond)
}

// refusedFetch answers a request with an unknown isolation level: the client might not expect records of open or
// aborted transactions.
func refusedFetch(req *kmsg.FetchRequest) *wire.FetchResponse {
	resp := &wire.FetchResponse{Version: req.Version, ErrorCode: kerr.UnknownServerError.Code}
	if req.Version >= 13 {
		return resp
	}
	for i := range req.Topics {
		t := wire.FetchTopic{Topic: cloneString(req.Topics[i].Topic)}
		for j := range req.Topics[i].Partitions {
			p := emptyPartition(req.Topics[i].Partitions[j].Partition)
			p.ErrorCode, p.Aborted = resp.ErrorCode, []wire.AbortedTransaction{}
			t.Partitions = append(t.Partitions, p)
		}
		resp.Topics = append(resp.Topics, t)
	}
	return resp
}

// fetchState is a Fetch request with the state of its processing. It does not use the request's buffer.
type fetchState struct {
	b         *Broker
	r         *server.Request
	version   int16
	maxBytes  int
	minBytes  int64
	committed bool
	follower  *replica.ReplicaRead // the follower that fetches; nil: a client fetches
	client    *replica.ClientRead  // the client, if it may be sent to the nearest replica; else nil

	session   *fetchSession // nil: the request has no session, or creates one
	create    bool
	requestNo int // number of the request in a follower's session
	parts     []fetchPart

	one onePartition
}

// onePartition holds the memory for a fetch of one partition, to avoid allocations. Most long polls have only one.
type onePartition struct {
	part   [1]fetchPart
	out    [1]wire.FetchPartition
	topic  [1]wire.FetchTopic
	client replica.ClientRead
}

// followerOf returns the follower that sent the request, or nil for a client.
func followerOf(req *kmsg.FetchRequest) *replica.ReplicaRead {
	id, epoch := req.ReplicaID, int64(-1)
	if req.Version >= 15 {
		id, epoch = req.ReplicaState.ID, req.ReplicaState.Epoch
	}
	if id < 0 {
		return nil
	}
	return &replica.ReplicaRead{ID: id, BrokerEpoch: epoch}
}

// markReread marks the partitions as read before, so that the leader does not count a follower's position twice.
func (f *fetchState) markReread() {
	for i := range f.parts {
		if r := f.parts[i].opts.Replica; r != nil {
			r.Again = true
		}
	}
}

// fetchPart is one partition of a request.
type fetchPart struct {
	key       partitionKey
	replica   *replica.Partition
	err       error // the partition cannot be read: set before reading
	opts      replica.ReadOptions
	inSession *sessionPartition // the session's entry; nil without a session
	positions int               // value of inSession.positions when the request was read
	slice     log.Slice         // the records that were read
}

// gather finds the partitions of the request, or of its whole session.
func (f *fetchState) gather(req *kmsg.FetchRequest) {
	if f.session == nil {
		n := 0
		for i := range req.Topics {
			n += len(req.Topics[i].Partitions)
		}
		if n == 1 {
			f.parts = f.one.part[:0]
			eachFetchPartition(req, func(k partitionKey, in *kmsg.FetchRequestTopicPartition) { f.add(k, partitionRequestOf(in), nil) })
			return
		}
		// If a partition is named twice, the last entry counts, as in Kafka. This also limits the memory of a waiting
		// request to the number of partitions.
		f.parts = make([]fetchPart, 0, min(n, 1024))
		seen := make(map[partitionKey]int, min(n, 1024))
		eachFetchPartition(req, func(k partitionKey, in *kmsg.FetchRequestTopicPartition) {
			at, repeated := seen[k]
			if !repeated {
				at = len(f.parts)
				seen[k] = at
			}
			f.add(k, partitionRequestOf(in), nil)
			f.parts[at] = f.parts[len(f.parts)-1]
			f.parts = f.parts[:len(seen)]
		})
		return
	}
	f.session.mu.Lock()
	defer f.session.mu.Unlock()
	f.parts = make([]fetchPart, 0, len(f.session.parts))
	for p := f.session.order.next; p != &f.session.order; p = p.next {
		f.add(p.key, p.partitionRequest, p)
	}
}

func (f *fetchState) add(k partitionKey, ask partitionRequest, sp *sessionPartition) {
	part := fetchPart{key: k, inSession: sp, opts: replica.ReadOptions{
		Offset: ask.offset, MaxBytes: int(max(ask.maxBytes, 0)), LeaderEpoch: ask.leaderEpoch, LastFetchedEpoch: ask.lastFetchedEpoch, Committed: f.committed, Client: f.client,
	}}
	if f.follower != nil {
		part.opts.Replica = &replica.ReplicaRead{ID: f.follower.ID, BrokerEpoch: f.follower.BrokerEpoch, LogStartOffset: ask.logStart, Dir: ask.dir}
	}
	part.replica, part.err = f.b.partition(f.version >= 13, k.topic, k.id, k.partition)
	if !f.mayRead(k) {
		part.replica, part.err = nil, kerr.TopicAuthorizationFailed
	}
	switch {
	case part.replica != nil && f.version < 13:
		part.key.topic = part.replica.Topic() // do not keep the request's memory
	case sp == nil:
		part.key.topic = cloneString(k.topic)
	}
	f.parts = append(f.parts, part)
}

// unknown reports whether the partition does not exist. A long poll does not wait for it, but may wait for the others.
func (p *fetchPart) unknown() bool {
	return p.err != nil && (p.err == error(kerr.TopicAuthorizationFailed) || errors.Is(p.err, replica.ErrUnknownPartition) || errors.Is(p.err, replica.ErrUnknownTopicID))
}

// unknownLast moves the unknown partitions to the end, where Kafka answers them.
func (f *fetchState) unknownLast() {
	unknown := false
	for i := range f.parts {
		unknown = unknown || f.parts[i].err != nil
	}
	if !unknown {
		return
	}
	place := func(p *fetchPart) int {
		switch {
		case !p.unknown():
			return 0
		case errors.Is(p.err, replica.ErrUnknownTopicID):
			return 1
		}
		return 2
	}
	slices.SortStableFunc(f.parts, func(a, b fetchPart) int { return place(&a) - place(&b) })
}

// read reads all partitions within the limits. ready reports that the response must be sent at once.
func (f *fetchState) read() (out []wire.FetchPartition, ready bool) {
	if len(f.parts) == 1 {
		out = f.one.out[:]
	} else {
		out = make([]wire.FetchPartition, len(f.parts))
	}
	left, first, got, unknown := f.maxBytes, true, int64(0), 0
	for i := range f.parts {
		in := &f.parts[i]
		out[i] = emptyPartition(in.key.partition)
		if in.err != nil {
			f.fail(in, &out[i], in.err)
			if f.follower == nil && in.unknown() {
				out[i].Aborted = []wire.AbortedTransaction{}
				unknown++
			} else {
				ready = true
			}
			continue
		}
		o := in.opts
		o.MaxBytes, o.AtLeastOne = min(o.MaxBytes, left), first
		res, err := in.replica.Read(o)
		if err != nil {
			f.fail(in, &out[i], err)
			ready = true
			continue
		}
		f.fill(in, &out[i], &res)
		ready = ready || res.Diverging != nil || res.Preferred != nil
		if n := res.Slice.Len(); n > 0 {
			first = false
			left = max(left-n, 0)
			got += int64(n)
		}
	}
	nothing := len(f.parts) == unknown && (f.session == nil || f.session.follower == nil)
	return out, ready || got >= f.minBytes || nothing
}

func (f *fetchState) fill(in *fetchPart, out *wire.FetchPartition, res *replica.ReadResult) {
	out.HighWatermark, out.LastStableOffset, out.LogStartOffset = res.HighWatermark, res.LastStableOffset, res.LogStartOffset
	if d := res.Diverging; d != nil {
		out.Diverging = &wire.EpochEnd{Epoch: d.Epoch, EndOffset: d.EndOffset}
		return
	}
	if res.Preferred != nil {
		out.PreferredReadReplica = *res.Preferred
		return
	}
	if f.committed {
		out.Aborted = abortedTransactions(res.Aborted)
	}
	if res.Slice.Len() > 0 {
		in.slice = res.Slice
		out.Records = &in.slice
	}
}

func abortedTransactions(txns []log.AbortedTxn) []wire.AbortedTransaction {
	out := make([]wire.AbortedTransaction, len(txns))
	for i, t := range txns {
		out[i] = wire.AbortedTransaction{ProducerID: t.ProducerID, FirstOffset: t.FirstOffset}
	}
	return out
}

func emptyPartition(index int32) wire.FetchPartition {
	return wire.FetchPartition{Partition: index, HighWatermark: -1, LastStableOffset: -1, LogStartOffset: -1, PreferredReadReplica: -1}
}

func (f *fetchState) fail(in *fetchPart, out *wire.FetchPartition, err error) {
	out.ErrorCode = errorCode(err)
	switch out.ErrorCode {
	case kerr.UnknownServerError.Code:
		f.b.log.Error("request failed", "request", "Fetch", "topic", in.key.topic, "partition", in.key.partition, "error", err.Error())
	case kerr.KafkaStorageError.Code:
		// Clients up to version 5 do not know this error, and would not look for another leader.
		if f.version <= 5 {
			out.ErrorCode = kerr.NotLeaderForPartition.Code
		}
	}
}

// reply sends the response. Within a session it omits partitions without changes.
func (f *fetchState) reply(out []wire.FetchPartition) {
	throttleMs, full := f.throttle(out)
	if full {
		f.countSent(out)
	}
	resp := &wire.FetchResponse{Version: f.version, ThrottleMs: throttleMs}
	switch {
	case !full:
		closeRecords(out)
		if f.session != nil {
			resp.SessionID = f.session.id
		}
		f.r.ReplyFetch(resp)
		return
	case f.session != nil:
		resp.SessionID = f.session.id
		f.session.mu.Lock()
		resp.Topics = f.group(out, func(i int) bool {
			p := f.parts[i].inSession
			if f.parts[i].positions != p.positions { // the follower has sent a newer position, and would ignore this one's answer
				closeRecords(out[i : i+1])
				return false
			}
			include := p.update(&out[i])
			p.recordsSent = out[i].Records != nil || out[i].Diverging != nil
			if out[i].Records != nil && f.session.parts[p.key] == p {
				f.session.unlink(p)
				f.session.pushBack(p)
			}
			return include
		})
		f.session.mu.Unlock()
	default:
		resp.Topics = f.group(out, func(int) bool { return true })
		if f.create {
			var follower *Broker
			if f.follower != nil {
				follower = f.b
			}
			resp.SessionID = f.b.sessions.create(f.version >= 13, f.newSessionPartitions(out), follower)
		}
	}
	if f.version >= 16 {
		f.addLeaders(resp)
	}
	f.r.ReplyFetch(resp)
}

// newSessionPartitions returns the partitions for a new session.
func (f *fetchState) newSessionPartitions(out []wire.FetchPartition) []*sessionPartition {
	parts := make([]*sessionPartition, 0, len(out))
	seen := make(map[partitionKey]struct{}, len(out))
	for i := range f.parts {
		in := &f.parts[i]
		if _, repeated := seen[in.key]; repeated {
			continue
		}
		seen[in.key] = struct{}{}
		p := &sessionPartition{
			key: in.key, partitionRequest: partitionRequest{
				offset: in.opts.Offset, maxBytes: int32(in.opts.MaxBytes),
				leaderEpoch: in.opts.LeaderEpoch, lastFetchedEpoch: in.opts.LastFetchedEpoch, logStart: -1,
			},
		}
		if in.opts.Replica != nil {
			p.logStart, p.dir = in.opts.Replica.LogStartOffset, in.opts.Replica.Dir
		}
		p.update(&out[i])
		parts = append(parts, p)
	}
	return parts
}

// group groups the partitions for which include is true by topic, and keeps their order.
func (f *fetchState) group(out []wire.FetchPartition, include func(i int) bool) []wire.FetchTopic {
	topics := f.one.topic[:0]
	start := 0
	for i := range out {
		if !include(i) {
			continue
		}
		k := f.parts[i].key
		if n := len(topics); n == 0 || topics[n-1].Topic != k.topic || topics[n-1].TopicID != k.id {
			topics = append(topics, wire.FetchTopic{Topic: k.topic, TopicID: k.id})
			start = i
		}
		t := &topics[len(topics)-1]
		if t.Partitions == nil {
			t.Partitions = out[start : start : start+countSame(f.parts[start:])]
		}
		t.Partitions = append(t.Partitions, out[i])
	}
	return topics
}

// countSame returns how many parts at the start have the same topic.
func countSame(parts []fetchPart) int {
	n := 1
	for n < len(parts) && parts[n].key.topic == parts[0].key.topic && parts[n].key.id == parts[0].key.id {
		n++
	}
	return n
}

// addLeaders adds the current leaders for errors that send the client to another broker (KIP-951).
func (f *fetchState) addLeaders(resp *wire.FetchResponse) {
	l := leaders{b: f.b, listener: f.r.Conn.Listener()}
	for i := range resp.Topics {
		t := &resp.Topics[i]
		for j := range t.Partitions {
			p := &t.Partitions[j]
			if p.ErrorCode == kerr.NotLeaderForPartition.Code || p.ErrorCode == kerr.FencedLeaderEpoch.Code {
				if id, epoch := l.of(t.Topic, t.TopicID, p.Partition); id >= 0 || epoch >= 0 {
					p.CurrentLeader = &wire.LeaderAndEpoch{ID: id, Epoch: epoch}
				}
			}
		}
	}
	for _, n := range l.nodes {
		resp.NodeEndpoint = append(resp.NodeEndpoint, wire.FetchNode{ID: n.id, Host: n.host, Port: n.port, Rack: n.rack})
	}
}

func sizeOfRecords(out []wire.FetchPartition) (size int) {
	for i := range out {
		if out[i].Records != nil {
			size += out[i].Records.Len()
		}
	}
	return size
}

func closeRecords(out []wire.FetchPartition) {
	for i := range out {
		if out[i].Records != nil {
			out[i].Records.Close()
			out[i].Records = nil
		}
	}
}

func cloneString(s string) string { return strings.Clone(s) }
