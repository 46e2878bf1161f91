package source

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/mirror/copier"
	"gregor/internal/network/peer"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The versions of Fetch that have added something.
const (
	leastFetch     = 5  // record batches, the last stable offset, and the log start offset
	fetchWithEpoch = 12 // LastFetchedEpoch
	fetchByID      = 13 // topic ids instead of names
)

// longestThrottle limits how long the source can make a stream pause at once.
const longestThrottle = time.Minute

// stream is a consumer's fetch session (KIP-227) with one broker. It reads with read_uncommitted,
// which returns the bytes of the source's log: markers, aborted records and producer ids too.
type stream struct {
	conn      *peer.Conn
	roundTrip time.Duration
	version   int16

	// partitions has what the session should read, by the key with which responses name it.
	partitions map[ident.PartitionKey]wanted
	// sessionID is 0 if the broker has no session for the stream. The next request is then
	// complete.
	sessionID, sessionEpoch int32
}

type wanted struct {
	copier.Position
	maxBytes int32
}

// Open implements [copier.Source].
func (c *Cluster) Open(ctx context.Context, broker int32) (copier.Stream, error) {
	conn, roundTrip, err := c.connect(ctx, broker)
	if err != nil {
		return nil, err
	}
	version, _ := conn.Version(kmsg.NewPtrFetchRequest())
	if version < leastFetch {
		conn.Close()
		return nil, fmt.Errorf("broker %d of the source is older than Kafka 0.11, and cannot be mirrored", broker)
	}
	return &stream{conn: conn, roundTrip: roundTrip, version: version, partitions: map[ident.PartitionKey]wanted{}}, nil
}

func (s *stream) RoundTrip() time.Duration { return s.roundTrip }

func (s *stream) Close() { s.conn.Close() }

func (s *stream) keyOf(topic string, id ident.UUID, partition int32) ident.PartitionKey {
	if s.version >= fetchByID {
		return ident.PartitionKey{TopicID: id, Partition: partition}
	}
	return ident.PartitionKey{Topic: topic, Partition: partition}
}

// useNames goes back to the last version that names topics. A source on ZooKeeper may offer a newer
// one before its topics have ids. A session cannot mix both kinds, so a new one begins.
func (s *stream) useNames() {
	byID := s.partitions
	s.version = fetchByID - 1
	s.partitions = map[ident.PartitionKey]wanted{}
	for _, p := range byID {
		s.partitions[s.keyOf(p.Topic, p.TopicID, p.Partition)] = p
	}
	s.sessionEpoch = 0
}

// Read implements [copier.Stream].
func (s *stream) Read(ctx context.Context, req copier.Request) (resp copier.Response, err error) {
	fetch := s.nextFetch(&req)
	resp.ChecksEpochs = s.version >= fetchWithEpoch
	switch {
	case len(s.partitions) > 0:
		err = s.fetch(ctx, fetch, &resp)
	case len(req.Look) == 0:
		clock.Sleep(ctx, req.Wait)
	}
	if len(s.partitions) == 0 {
		// The request that would have told the broker was not sent. The next one begins anew.
		s.sessionEpoch = 0
	}
	if err != nil {
		return resp, err
	}
	var unknown []int // the parts whose offsets must be asked for
	for i, part := range resp.Parts {
		if part.IsOutOfRange {
			unknown = append(unknown, i)
		}
	}
	for _, key := range req.Look {
		unknown = append(unknown, len(resp.Parts))
		resp.Parts = append(resp.Parts, copier.Part{Key: key})
	}
	if len(unknown) > 0 {
		s.fillInOffsets(ctx, resp.Parts, unknown)
	}
	return resp, nil
}

// nextFetch applies the changes of a request, and returns the Fetch that tells the broker of them.
func (s *stream) nextFetch(req *copier.Request) *kmsg.FetchRequest {
	if s.version >= fetchByID && slices.ContainsFunc(req.Set, func(p copier.Position) bool { return p.TopicID == ident.UUID{} }) {
		s.useNames()
	}
	fetch := kmsg.NewPtrFetchRequest()
	fetch.Version = s.version
	fetch.MaxWaitMillis = int32(req.Wait.Milliseconds())
	fetch.MinBytes = 1
	fetch.MaxBytes = int32(req.MaxBytes)
	forgotten := map[copier.Key]bool{}
	for _, key := range req.Drop {
		at := s.keyOf(key.Topic, key.TopicID, key.Partition)
		if _, found := s.partitions[at]; found {
			delete(s.partitions, at)
			forgotten[key] = true
		}
	}
	changed := make([]wanted, len(req.Set))
	for i, p := range req.Set {
		changed[i] = wanted{p, int32(req.PartitionBytes)}
		s.partitions[s.keyOf(p.Topic, p.TopicID, p.Partition)] = changed[i]
		if forgotten[p.Key] {
			// The broker would take this for a partition that it has already reported on, and
			// would say nothing until there are new records.
			s.sessionEpoch = 0
		}
	}
	fetch.SessionID, fetch.SessionEpoch = s.sessionID, s.sessionEpoch
	if s.sessionEpoch == 0 {
		// Without a session the order changes with each request, so that every partition gets its
		// turn.
		changed, forgotten = slices.Collect(maps.Values(s.partitions)), nil
	}
	topics := map[string]int{}
	for _, p := range changed {
		at, found := topics[p.Topic]
		if !found {
			at = len(fetch.Topics)
			topics[p.Topic] = at
			fetch.Topics = append(fetch.Topics, kmsg.FetchRequestTopic{Topic: p.Topic, TopicID: p.TopicID})
		}
		entry := request.FetchFrom(p.Partition, request.NoEpoch, p.Offset, p.maxBytes)
		entry.LastFetchedEpoch = p.LastEpoch
		fetch.Topics[at].Partitions = append(fetch.Topics[at].Partitions, entry)
	}
	for key := range forgotten {
		fetch.ForgottenTopics = append(fetch.ForgottenTopics,
			kmsg.FetchRequestForgottenTopic{Topic: key.Topic, TopicID: key.TopicID, Partitions: []int32{key.Partition}})
	}
	return fetch
}

// fetch sends a Fetch, and adds its result to resp.
func (s *stream) fetch(ctx context.Context, req *kmsg.FetchRequest, resp *copier.Response) error {
	fetched, err := request.Await(ctx, func(done func(*peer.Fetched, error)) { s.conn.SendFetchAs(req, done) })
	if err != nil {
		return unreachable(err)
	}
	resp.Release = fetched.Release
	resp.Pause = min(time.Duration(fetched.ThrottleMillis)*time.Millisecond, longestThrottle)
	switch kerr.ErrorForCode(fetched.ErrorCode) {
	case nil:
	case kerr.FetchSessionIDNotFound, kerr.InvalidFetchSessionEpoch, kerr.FetchSessionTopicIDError:
		s.sessionID, s.sessionEpoch = 0, 0
		resp.Pause = max(resp.Pause, time.Millisecond) // The response says nothing about the partitions.
		return nil
	default:
		return Refusal(fetched.ErrorCode, nil, "Read on the topics")
	}
	s.sessionID = fetched.SessionID
	s.sessionEpoch = s.sessionEpoch%math.MaxInt32 + 1
	if s.sessionID == 0 {
		s.sessionEpoch = 0
	}
	for i := range fetched.Topics {
		t := &fetched.Topics[i]
		for j := range t.Partitions {
			if p, found := s.partitions[s.keyOf(t.Topic, t.TopicID, t.Partitions[j].Partition)]; found {
				resp.Parts = append(resp.Parts, partOf(p.Key, &t.Partitions[j]))
			}
		}
	}
	return nil
}

func partOf(key copier.Key, p *kmsg.FetchResponseTopicPartition) copier.Part {
	part := copier.Part{Key: key, Batches: p.RecordBatches, Start: p.LogStartOffset, Stable: p.LastStableOffset, End: p.HighWatermark}
	switch {
	case p.ErrorCode == kerr.OffsetOutOfRange.Code:
		part.IsOutOfRange = true
	case p.ErrorCode != 0:
		part.Err = Refusal(p.ErrorCode, nil, "Read on topic "+key.Topic)
	case p.DivergingEpoch.EndOffset >= 0:
		part.IsDiverged = true
		part.EpochEnd = p.DivergingEpoch.EndOffset
	case p.PreferredReadReplica >= 0 && len(p.RecordBatches) == 0:
		part.Err = fmt.Errorf("the source's replica selector sends readers without a rack to broker %d, but a mirror reads from leaders",
			p.PreferredReadReplica)
	}
	return part
}

// fillInOffsets asks the broker for the start and the end of some partitions.
func (s *stream) fillInOffsets(ctx context.Context, parts []copier.Part, which []int) {
	var names []ident.TopicPartition
	for _, i := range which {
		names = append(names, ident.TopicPartition{Topic: parts[i].Topic, Partition: parts[i].Partition})
	}
	ask := func(timestamp int64) map[ident.TopicPartition]Offset {
		here := func(int32) kmsg.Requestor { return request.Func(s.conn.Do) }
		return ListOffsets(ctx, here, map[int32][]ident.TopicPartition{0: names}, timestamp, Uncommitted)
	}
	starts := ask(request.Earliest)
	ends := ask(request.Latest)
	for n, i := range which {
		start, end := starts[names[n]], ends[names[n]]
		parts[i].Start, parts[i].End = start.Offset, end.Offset
		parts[i].Stable = start.Offset
		if err := cmp.Or(start.Err, end.Err); err != nil {
			parts[i].Err = fmt.Errorf("the source does not say where the partition ends: %w", err)
		}
	}
}
