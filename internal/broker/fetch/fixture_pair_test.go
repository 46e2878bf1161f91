package fetch

import (
	"bytes"
	"context"
	"math"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/metadata"
	"gregor/internal/protocol/wire"
	"gregor/internal/storage/log"
	"gregor/internal/storage/replica"
	"gregor/internal/storage/replica/fetcher"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// pair is a leader and a follower with a real fetcher, on a link that delays their messages. It
// must run in a synctest bubble.
type pair struct {
	*fixture
	pairOptions

	syncTime atomic.Int64 // how long a sync takes on the follower's disk, in nanoseconds
	// restartFollower stops the follower, lets a function change its disk, and starts it again.
	restartFollower func(meanwhile func(*vfstest.Mem))

	mu          sync.Mutex
	links       []*link
	responses   int // the Fetch responses so far
	recordBytes int // the bytes of records in them
	onTheWay    int // the bytes of records that the follower has not handled yet
	mostOnWay   int
	// tamper may change a response before the follower gets it.
	tamper func(*kmsg.FetchResponse)
}

type pairOptions struct {
	roundTrip  time.Duration
	partitions int32
	isr        []int32 // nil: both brokers
	// lacksStreams makes the leader ignore the stream's field, as Apache Kafka does.
	lacksStreams     bool
	leader, follower replica.Options
}

func newPair(t *testing.T, o pairOptions) *pair {
	p := &pair{fixture: &fixture{t: t, image: metadata.NewImage("cluster")}, pairOptions: o}
	p.Service = New(Options{Replicas: newLeader(t, o.leader), SessionSlots: 10})
	files := vfstest.NewMem(time.Now)
	disk := &vfs.Fault{FS: files, Hook: func(op vfs.Op, _ string) error {
		if op == vfs.OpSync || op == vfs.OpSyncDir {
			time.Sleep(time.Duration(p.syncTime.Load()))
		}
		return nil
	}}
	o.follower.Connect = p.connect
	if o.follower.BrokerEpoch == nil {
		o.follower.BrokerEpoch = func() int64 { return followerEpoch }
	}
	var stop func()
	p.fixture.follower, stop = newManager(t, testFollower, disk, o.follower)
	p.restartFollower = func(meanwhile func(*vfstest.Mem)) {
		stop()
		p.fixture.follower = nil
		meanwhile(files)
		p.fixture.follower, stop = newManager(t, testFollower, disk, o.follower)
		delta := metadata.NewDelta(metadata.NewImage("cluster"))
		for _, r := range p.records {
			if err := delta.Apply(r); err != nil {
				t.Fatal(err)
			}
		}
		p.fixture.follower.Publish(delta, delta.Image(p.image.Offset(), 1))
	}
	t.Cleanup(func() { p.syncTime.Store(0) })
	p.publish(&metadata.RegisterBrokerRecord{BrokerID: 1})
	p.publish(&metadata.RegisterBrokerRecord{BrokerID: testFollower, BrokerEpoch: followerEpoch})
	records := []metadata.Record{&metadata.TopicRecord{Name: "t", TopicID: testTopicID}}
	both := []int32{1, testFollower}
	if o.isr == nil {
		o.isr = both
	}
	for i := range max(o.partitions, 1) {
		records = append(records, &metadata.PartitionRecord{
			TopicID: testTopicID, PartitionID: i, Replicas: both, ISR: o.isr, Leader: 1, LeaderEpoch: testEpoch,
		})
	}
	p.publish(records...)
	time.Sleep(5*o.roundTrip + time.Millisecond)
	return p
}

// topicWith returns an Options.TopicConfig that changes the default configuration.
func topicWith(change func(*replica.TopicConfig)) func(string, map[string]string) (replica.TopicConfig, error) {
	return func(string, map[string]string) (replica.TopicConfig, error) {
		c := replica.TopicConfig{Log: log.DefaultConfig(), MinInSyncReplicas: 1}
		c.Log.RetentionMs = -1
		change(&c)
		return c, nil
	}
}

// copyOf returns the follower's log of a partition.
func (p *pair) copyOf(partition int32) *log.Log {
	copied, err := p.fixture.follower.Partition("t", partition)
	if err != nil {
		p.t.Fatal(err)
	}
	return copied.Log()
}

// write appends a batch at the leader.
func (p *pair) write(partition int32, batch []byte) replica.Appended {
	appended, err := p.replica(partition).Append(slices.Clone(batch), replica.AcksLeader, replica.NoEpoch, log.Replication)
	if err != nil {
		p.t.Error(err)
	}
	return appended
}

// commit appends a batch at the leader, and returns how long its commit takes.
func (p *pair) commit(partition int32, batch []byte) time.Duration {
	return p.timeOf(func() {
		if err := p.replica(partition).WaitCommitted(p.t.Context(), p.write(partition, batch)); err != nil {
			p.t.Error(err)
		}
	})
}

func (p *pair) timeOf(do func()) time.Duration {
	began := time.Now()
	do()
	return time.Since(began)
}

// until returns how long it takes until a condition holds.
func (p *pair) until(what string, holds func() bool) time.Duration {
	p.t.Helper()
	began := time.Now()
	for !holds() {
		if time.Since(began) > 2*time.Minute {
			p.t.Fatalf("it never happens that %s", what)
		}
		time.Sleep(time.Millisecond)
	}
	return time.Since(began)
}

// catchUp returns how long it takes until the follower has all records of a partition. It checks
// that both logs then have the same bytes.
func (p *pair) catchUp(partition int32) time.Duration {
	p.t.Helper()
	original := p.replica(partition).Log()
	copied := p.copyOf(partition)
	took := p.until("the follower has all records", func() bool { return copied.EndOffset() == original.EndOffset() })
	if !bytes.Equal(p.contentOf(original), p.contentOf(copied)) {
		p.t.Errorf("the logs of partition %d differ", partition)
	}
	return took
}

func (p *pair) contentOf(l *log.Log) []byte {
	var all bytes.Buffer
	for offset := l.StartOffset(); offset < l.EndOffset(); {
		slice, err := l.Read(offset, math.MaxInt64, math.MaxInt32, true)
		if err == nil {
			offset, err = slice.NextOffset()
		}
		if err == nil {
			_, err = slice.WriteTo(&all)
		}
		slice.Close()
		if err != nil {
			p.t.Fatal(err)
		}
	}
	return all.Bytes()
}

func (p *pair) trips(d time.Duration) float64 { return float64(d) / float64(p.roundTrip) }

// traffic returns the number of Fetch responses so far, and the bytes of their records.
func (p *pair) traffic() (responses, recordBytes int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.responses, p.recordBytes
}

func (p *pair) tamperWith(tamper func(*kmsg.FetchResponse)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.tamper = tamper
}

// breakLink ends the newest connection. The messages on their way are lost.
func (p *pair) breakLink() {
	p.mu.Lock()
	l := p.links[len(p.links)-1]
	p.mu.Unlock()
	l.Close()
}

// link implements [fetcher.Conn]. Like a server, it handles the requests on one goroutine, and
// sends the responses in the order of the requests.
type link struct {
	p           *pair
	number      uint64
	there, back chan message
	ended       context.Context
	end         func()

	onOtherRequest func()

	mu         sync.Mutex
	unanswered []*linkRequest // the requests whose responses the follower has not got
	sent       int            // how many of them the leader has answered
}

type message struct {
	due     time.Time
	deliver func()
}

func (p *pair) connect(ctx context.Context, _ int32) (fetcher.Conn, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	l := &link{p: p, number: uint64(len(p.links)), there: make(chan message, 1000), back: make(chan message, 1000)}
	l.ended, l.end = context.WithCancel(context.WithoutCancel(ctx))
	p.links = append(p.links, l)
	p.onTheWay = 0
	go l.carry(l.there, func() {})
	go l.carry(l.back, l.failAll)
	return l, nil
}

func (l *link) carry(messages chan message, atEnd func()) {
	defer atEnd()
	for {
		var m message
		select {
		case m = <-messages:
		case <-l.ended.Done():
			return
		}
		select {
		case <-time.After(time.Until(m.due)):
			m.deliver()
		case <-l.ended.Done():
			return
		}
	}
}

func (l *link) post(messages chan message, deliver func()) {
	messages <- message{time.Now().Add(l.p.roundTrip / 2), deliver}
}

func (l *link) failAll() {
	l.mu.Lock()
	unanswered := l.unanswered
	l.unanswered = nil
	l.mu.Unlock()
	for _, r := range unanswered {
		r.done(nil, net.ErrClosed)
	}
}

func (l *link) Close() { l.end() }

func (l *link) SendFetch(req *kmsg.FetchRequest, done func(*kmsg.FetchResponse, func(), error)) {
	l.Send(req, func(resp kmsg.Response, err error) {
		fetched, _ := resp.(*kmsg.FetchResponse)
		done(fetched, nil, err)
	})
}

func (l *link) Send(req kmsg.Request, done func(kmsg.Response, error)) {
	req.SetVersion(min(req.MaxVersion(), testVersion))
	arrived := kmsg.RequestForKey(req.Key())
	arrived.SetVersion(req.GetVersion())
	if err := arrived.ReadFrom(req.AppendTo(nil)); err != nil {
		l.p.t.Error(err)
	}
	r := &linkRequest{testRequest: testRequest{connection: l.number}, link: l, done: done}
	l.mu.Lock()
	isOpen := l.ended.Err() == nil
	if isOpen {
		l.unanswered = append(l.unanswered, r)
	}
	l.mu.Unlock()
	if !isOpen {
		done(nil, net.ErrClosed)
		return
	}
	l.post(l.there, func() { l.serve(r, arrived) })
}

func (l *link) serve(r *linkRequest, req kmsg.Request) {
	body, isFetch := req.(*kmsg.FetchRequest)
	if !isFetch {
		if l.onOtherRequest != nil {
			l.onOtherRequest()
		}
		r.finish(l.p.Replicas.Serve(req))
		return
	}
	if l.p.lacksStreams {
		body.UnknownTags = kmsg.Tags{}
	}
	l.p.Serve(new(Call), r, body)
}

// linkRequest is a request on a link.
type linkRequest struct {
	testRequest
	link     *link
	done     func(kmsg.Response, error)
	response kmsg.Response
	stopEnd  func() bool
}

func (r *linkRequest) MaxBytes(bool) int       { return math.MaxInt32 }
func (r *linkRequest) Drop()                   {}
func (r *linkRequest) DropConn(string)         { r.link.Close() }
func (r *linkRequest) OnOtherRequest(f func()) { r.link.onOtherRequest = f }

func (r *linkRequest) OnEnd(closed, _ func()) {
	if r.stopEnd != nil {
		r.stopEnd()
	}
	r.stopEnd = context.AfterFunc(r.link.ended, closed)
}

func (r *linkRequest) ReplyFetch(sent *wire.FetchResponse) {
	_, head, parts := sent.Append(nil, 0)
	frame := bytes.NewBuffer(slices.Clone(head))
	for _, part := range parts {
		if _, err := part.Range.WriteTo(frame); err != nil {
			r.link.Close()
		}
		part.Range.Close()
		frame.Write(part.After)
	}
	const header = 4 + 4 + 1 // the size, the correlation id, and no tags
	resp := &kmsg.FetchResponse{Version: sent.Version}
	if err := resp.ReadFrom(frame.Bytes()[header:]); err != nil {
		r.link.p.t.Error(err)
	}
	r.finish(resp)
}

// finish stores the response, and sends the responses whose turn has come.
func (r *linkRequest) finish(resp kmsg.Response) {
	l := r.link
	l.mu.Lock()
	defer l.mu.Unlock()
	r.response = resp
	for ; l.sent < len(l.unanswered) && l.unanswered[l.sent].response != nil; l.sent++ {
		size := l.p.countSent(l.unanswered[l.sent].response)
		l.post(l.back, func() { l.deliverOldest(size) })
	}
}

func (l *link) deliverOldest(size int) {
	l.mu.Lock()
	r := l.unanswered[0]
	l.unanswered = l.unanswered[1:]
	l.sent--
	l.mu.Unlock()
	l.p.mu.Lock()
	l.p.onTheWay -= size
	l.p.mu.Unlock()
	r.done(r.response, nil)
}

func (p *pair) countSent(resp kmsg.Response) (size int) {
	fetched, isFetch := resp.(*kmsg.FetchResponse)
	if !isFetch {
		return 0
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.tamper != nil {
		p.tamper(fetched)
	}
	for _, topic := range fetched.Topics {
		for _, partition := range topic.Partitions {
			size += len(partition.RecordBatches)
		}
	}
	p.responses++
	p.recordBytes += size
	p.onTheWay += size
	p.mostOnWay = max(p.mostOnWay, p.onTheWay)
	return size
}
