package fetch

import (
	"strings"
	"time"

	"gregor/internal/protocol/fetchstream"
	"gregor/internal/protocol/wire"
	"gregor/internal/storage/log"
	"gregor/internal/storage/replica"
	"gregor/internal/storage/replica/fetcher"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Versions of Fetch that change how a request is handled.
const (
	versionTimestamps    = 2  // messages have format 1 (KIP-32)
	versionSoftLimits    = 3  // the first message may exceed the size limits (KIP-74)
	versionBatches       = 4  // clients read record batches (KIP-98)
	versionStorageError  = 6  // clients know KAFKA_STORAGE_ERROR
	versionSessions      = 7  // fetch sessions (KIP-227)
	versionFromFollowers = 11 // consumers may fetch from followers (KIP-392)
	versionTopicIDs      = 13 // topics are identified by id (KIP-516)
	versionReplicaState  = 15 // followers send their broker epoch (KIP-903)
	versionLeaders       = 16 // responses include the new leader's address (KIP-951)
)

// Call is a Fetch request with the state of its processing. It keeps no reference into the
// request's buffer. The caller of Serve allocates the Call, so that it can share an allocation with
// the Request.
type Call struct {
	service *Service
	request Request
	old     *oldCall // nil unless records are converted

	version   int16
	maxBytes  int
	minBytes  int64
	maxWait   time.Duration
	idleWait  time.Duration // how long a follower may wait while nothing changes: see [fetcher.SetIdleWait]
	committed bool
	follower  *replica.ReplicaRead // the fetching follower; nil for a consumer
	client    *replica.ClientRead  // the consumer's rack and listener; nil unless it can fetch from followers

	session        *session // nil: the request has no session, or creates one
	createsSession bool
	superseded     bool // the follower has since fetched on a newer connection
	// wantsStream is set if a follower's request has the field of a stream.
	wantsStream bool
	// isEager is set if a new high watermark alone is reason enough for a stream's response.
	isEager      bool
	windowIsFull bool // the stream may send no records until the follower has handled earlier ones
	// requestNo is the sequence number of this request within its fetch session.
	requestNo int
	parts     []part
	// skipped counts the partitions of the fetch session that this request does not read.
	skipped int
	pooled  *partsMemory // the pooled memory behind parts, or nil

	began  *time.Time    // when waiting began; nil unless the request has waited for the remote tier
	waited time.Duration // time waited so far, at least the sum of the expired poll timeouts

	memory callMemory
}

// callMemory is inline storage that saves a request further allocations. slice holds the first
// records of the response.
type callMemory struct {
	slice    log.Slice
	client   replica.ClientRead
	response wire.FetchResponse
}

// Serve answers a request, at once or when its long poll ends. It never blocks. c must be a new
// Call, and body is not used after Serve has returned.
func (s *Service) Serve(c *Call, r Request, body *kmsg.FetchRequest) {
	if body.IsolationLevel < 0 || body.IsolationLevel > 1 {
		r.ReplyFetch(unknownIsolation(body))
		return
	}
	c.init(s, r, body)
	terms := c.readTerms(body)
	// Any client can put a replica id into its request. A follower skips the topic ACLs, reads
	// uncommitted records and moves the high watermark, so this check must precede every use of a
	// session or partition.
	if c.follower != nil && !r.MayReplicate() {
		c.endRefusedStream(body)
		r.ReplyFetch(failAll(body, kerr.TopicAuthorizationFailed))
		return
	}
	if err := c.joinSession(body, &terms); err != nil {
		c.endRefusedStream(body)
		r.ReplyFetch(&wire.FetchResponse{Version: body.Version, ErrorCode: err.Code})
		return
	}
	if c.isInStream() {
		c.joinStream()
		return
	}
	found := c.readFirst(body, terms.Modes)
	c.replyOrWait(&found)
}

// readTerms reads the tagged fields that gregor's followers add to a request. It returns the field
// of a stream, or the zero value.
func (c *Call) readTerms(body *kmsg.FetchRequest) (terms fetchstream.Request) {
	if c.follower == nil {
		return terms
	}
	terms, c.wantsStream = fetchstream.RequestOf(body)
	if !c.wantsStream {
		c.idleWait = fetcher.IdleWait(body)
	}
	return terms
}

func (c *Call) isInStream() bool { return c.session != nil && c.session.stream != nil }

// replyOrWait continues a request after its first read.
func (c *Call) replyOrWait(found *readResult) {
	// If a follower's request creates a fetch session, answer at once instead of starting a long
	// poll. The follower's next request can then wait as part of the session, which wakes it for
	// new records or a leader change.
	firstOfFollower := c.createsSession && c.follower != nil
	switch {
	case found.ready || firstOfFollower:
		c.reply(found.answers)
	case found.awaitsTier():
		c.waitForTier(found)
	case c.maxWait == 0:
		c.reply(found.answers)
	default:
		c.discard(found.answers)
		c.wait(c.maxWait, c.minBytes, nil)
	}
}

// readFirst authorizes and reads the partitions of a request that has just arrived.
func (c *Call) readFirst(body *kmsg.FetchRequest, modes []byte) readResult {
	if c.session != nil {
		return c.readSession()
	}
	c.gather(body, modes)
	c.authorize()
	c.moveUnknownLast()
	return c.read()
}

// init copies the request-wide parameters from body into c.
func (c *Call) init(s *Service, r Request, body *kmsg.FetchRequest) {
	c.service = s
	c.request = r
	c.version = body.Version
	c.committed = body.IsolationLevel == 1
	c.follower = followerOf(body)
	c.maxBytes = min(int(max(body.MaxBytes, 0)), r.MaxBytes(c.follower != nil))
	c.minBytes = min(int64(body.MinBytes), int64(c.maxBytes))
	c.maxWait = time.Duration(max(body.MaxWaitMillis, 0)) * time.Millisecond
	if c.follower != nil {
		c.follower.Connection = r.Connection()
	}
	if c.follower == nil && c.version >= versionFromFollowers {
		c.memory.client = replica.ClientRead{Rack: strings.Clone(body.Rack), Listener: r.Listener()}
		c.client = &c.memory.client
	}
}

// byID reports whether the request names topics by their ids.
func (c *Call) byID() bool { return c.version >= versionTopicIDs }

// noFollower is the follower id of requests and sessions that belong to a consumer.
const noFollower = -1

func (c *Call) followerID() int32 {
	if c.follower == nil {
		return noFollower
	}
	return c.follower.ID
}

func (c *Call) view() view {
	if c.follower != nil {
		return view{version: c.version, brokerEpoch: c.follower.BrokerEpoch}
	}
	return view{version: c.version, access: c.request.Access(), committed: c.committed, client: c.memory.client}
}

// IsFromFollower reports whether a request claims to come from a replica.
func IsFromFollower(body *kmsg.FetchRequest) bool {
	id, _ := senderOf(body)
	return id >= 0
}

// followerOf returns the follower that sent the request, or nil for a client.
func followerOf(body *kmsg.FetchRequest) *replica.ReplicaRead {
	id, epoch := senderOf(body)
	if id < 0 {
		return nil
	}
	return &replica.ReplicaRead{ID: id, BrokerEpoch: epoch}
}

func senderOf(body *kmsg.FetchRequest) (replicaID int32, brokerEpoch int64) {
	if body.Version >= versionReplicaState {
		return body.ReplicaState.ID, body.ReplicaState.Epoch
	}
	return body.ReplicaID, -1
}
