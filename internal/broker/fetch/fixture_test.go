package fetch

import (
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/wire"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logdirs"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	testEpoch     = 3 // the leader epoch of all partitions
	testFollower  = 2
	followerEpoch = 5
	testMaxBytes  = 1 << 20
	testVersion   = 17
)

var testTopicID = metadata.UUID{1}

// fixture is the fetch service of broker 1, which leads the partitions of topic "t". It must run in
// a synctest bubble.
type fixture struct {
	*Service
	t     *testing.T
	image *metadata.Image
	// follower is the replica manager of the other broker in a pair, or nil.
	follower *replica.Manager
	records  []metadata.Record // all that was published
}

// newFixture creates a fixture whose topic has the given partition count and replicas. All replicas
// are in sync.
func newFixture(t *testing.T, partitions int32, replicas []int32, options replica.Options) *fixture {
	f := &fixture{t: t, image: metadata.NewImage("cluster")}
	f.Service = New(Options{Replicas: newLeader(t, options), SessionSlots: 10})
	f.publish(&metadata.RegisterBrokerRecord{BrokerID: testFollower, BrokerEpoch: followerEpoch})
	f.createTopic(testTopicID, partitions, replicas)
	return f
}

func newLeader(t *testing.T, options replica.Options) *replica.Manager {
	manager, _ := newManager(t, 1, vfstest.NewMem(time.Now), options)
	return manager
}

// newManager starts the replicas of a broker. They stop when the test ends, or when stop is called.
func newManager(t *testing.T, id int32, disk vfs.FS, options replica.Options) (_ *replica.Manager, stop func()) {
	dirs, err := logdirs.Open(logdirs.Options{Paths: []string{"/data"}, ClusterID: ident.UUID{2}.String(), NodeID: id, FS: disk})
	if err != nil {
		t.Fatal(err)
	}
	options.NodeID = id
	options.Dirs = dirs
	options.Logger = slog.New(slog.NewTextHandler(t.Output(), nil))
	if options.TopicConfig == nil {
		options.TopicConfig = func(string, map[string]string) (replica.TopicConfig, error) {
			return replica.TopicConfig{Log: log.DefaultConfig(), MinInSyncReplicas: 1}, nil
		}
	}
	manager := replica.NewManager(options)
	stop = sync.OnceFunc(func() {
		manager.Close()
		dirs.SetBrokerEpoch(followerEpoch)
		if err := dirs.Close(); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(stop)
	return manager, stop
}

func (f *fixture) createTopic(id metadata.UUID, partitions int32, replicas []int32) {
	records := []metadata.Record{&metadata.TopicRecord{Name: "t", TopicID: id}}
	for i := range partitions {
		records = append(records, &metadata.PartitionRecord{
			TopicID: id, PartitionID: i, Replicas: replicas, ISR: replicas, Leader: 1, LeaderEpoch: testEpoch,
		})
	}
	f.publish(records...)
}

func (f *fixture) publish(records ...metadata.Record) {
	f.records = append(f.records, records...)
	delta := metadata.NewDelta(f.image)
	for _, r := range records {
		if err := delta.Apply(r); err != nil {
			f.t.Fatal(err)
		}
	}
	f.image = delta.Image(f.image.Offset()+int64(len(records)), 1)
	f.Replicas.Publish(delta, f.image)
	if f.follower != nil {
		f.follower.Publish(delta, f.image)
	}
	synctest.Wait()
}

func (f *fixture) replica(partition int32) *replica.Partition {
	p, err := f.Replicas.Partition("t", partition)
	if err != nil {
		f.t.Fatal(err)
	}
	return p
}

// fetchBody builds a consumer's Fetch request, with MinBytes 1 and no fetch session. It reads
// partition i from offsets[i].
func fetchBody(maxWait time.Duration, offsets ...int64) *kmsg.FetchRequest {
	body := kmsg.NewPtrFetchRequest()
	body.Version = testVersion
	body.SessionEpoch = finalEpoch
	body.MaxWaitMillis = int32(maxWait.Milliseconds())
	body.MinBytes = 1
	body.MaxBytes = testMaxBytes
	topic := kmsg.FetchRequestTopic{Topic: "t", TopicID: testTopicID}
	for i, offset := range offsets {
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition = int32(i)
		p.FetchOffset = offset
		p.PartitionMaxBytes = testMaxBytes
		p.CurrentLeaderEpoch = testEpoch
		topic.Partitions = append(topic.Partitions, p)
	}
	body.Topics = []kmsg.FetchRequestTopic{topic}
	return body
}

// followerBody builds a follower's Fetch request with the given session id and session epoch.
func followerBody(session, epoch int32, maxWait time.Duration, offsets ...int64) *kmsg.FetchRequest {
	body := fetchBody(maxWait, offsets...)
	body.ReplicaState.ID = testFollower
	body.ReplicaState.Epoch = followerEpoch
	body.SessionID = session
	body.SessionEpoch = epoch
	return body
}

// send passes a Fetch request to the service. It returns once the request is answered or is blocked
// waiting.
func (f *fixture) send(body *kmsg.FetchRequest) *testRequest {
	return f.sendOn(&testRequest{}, body)
}

func (f *fixture) sendOn(r *testRequest, body *kmsg.FetchRequest) *testRequest {
	r.t = f.t
	r.sent = time.Now()
	r.done = make(chan struct{})
	f.Serve(new(Call), r, body)
	synctest.Wait()
	return r
}

// testRequest is a fake fetch request. Its sender has all permissions, unless the denied field is
// set. Completing the request twice panics.
type testRequest struct {
	t          *testing.T
	sent       time.Time
	connection uint64
	overQuota  bool
	denied     bool
	inStream   bool // the answer also names an error of the whole request
	// beforeWait is called after the fetch has read the logs, and before it waits for more records.
	beforeWait func()
	// onRegister is called right after a waiting fetch has set the two callbacks below.
	onRegister       func()
	closed, draining func()
	otherRequest     func()

	done    chan struct{}
	took    time.Duration
	session int32
	first   wire.FetchPartition
	all     []wire.FetchPartition // the Records of each are already closed
	// answer lists the response's partitions that have records or an error, for example "0:
	// records, 2: OFFSET_OUT_OF_RANGE". It is "dropped" if there was no response.
	answer string
}

func (r *testRequest) Listener() string                    { return "PLAINTEXT" }
func (r *testRequest) Connection() uint64                  { return r.connection }
func (r *testRequest) DropConn(string)                     { r.end("disconnected") }
func (r *testRequest) MayReplicate() bool                  { return !r.denied }
func (r *testRequest) MayRead(bool, string, [16]byte) bool { return !r.denied }
func (r *testRequest) Access() Access                      { return Access{ACLs: r.denied} }
func (r *testRequest) MaxBytes(bool) int                   { return testMaxBytes }
func (r *testRequest) Throttle(bool, int) (int32, bool)    { return 0, !r.overQuota }
func (r *testRequest) AddLeaders(*wire.FetchResponse)      {}
func (r *testRequest) Ahead() int                          { return 0 }
func (r *testRequest) AwaitTurn()                          {}
func (r *testRequest) RestartTiming()                      {}
func (r *testRequest) OnOtherRequest(f func())             { r.otherRequest = f }
func (r *testRequest) AllowBlocking()                      {}
func (r *testRequest) Drop()                               { r.end("dropped") }

func (r *testRequest) Release() {
	if r.beforeWait != nil {
		r.beforeWait()
	}
}

func (r *testRequest) OnEnd(closed, draining func()) {
	r.closed = closed
	r.draining = draining
	if r.onRegister != nil {
		r.onRegister()
	}
}

func (r *testRequest) Resume(task Task) bool {
	go task.Run()
	return true
}

func (r *testRequest) ReplyFetch(resp *wire.FetchResponse) {
	var told []string
	for _, topic := range resp.Topics {
		r.all = append(r.all, topic.Partitions...)
		for _, p := range topic.Partitions {
			switch {
			case p.ErrorCode != 0:
				told = append(told, fmt.Sprintf("%d: %s", p.Partition, kerr.TypedErrorForCode(p.ErrorCode).Message))
			case p.Records != nil:
				told = append(told, fmt.Sprintf("%d: records", p.Partition))
				p.Records.Close()
			}
		}
	}
	if len(resp.Topics) > 0 {
		r.first = resp.Topics[0].Partitions[0]
	}
	if resp.ErrorCode != 0 && r.inStream {
		told = append(told, kerr.TypedErrorForCode(resp.ErrorCode).Message)
	}
	r.session = resp.SessionID
	r.end(strings.Join(told, ", "))
}

func (r *testRequest) end(answer string) {
	r.answer = answer
	r.took = time.Since(r.sent)
	close(r.done)
}

// expect waits for the request to complete, and checks its response and its duration.
func (r *testRequest) expect(answer string, took time.Duration) {
	r.t.Helper()
	<-r.done
	if r.answer != answer || r.took != took {
		r.t.Errorf("got %q after %v, want %q after %v", r.answer, r.took, answer, took)
	}
}
