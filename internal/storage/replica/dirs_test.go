package replica

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logdirs"
	"gregor/internal/storage/log/producer"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// manyDirs is a broker with the in-memory log directories /a, /b and /c, any of which can fail. It
// also acts as the controller, and records which directory the broker reports for each replica.
type manyDirs struct {
	t           *testing.T
	mem         *vfstest.Mem
	fault       *vfs.Fault
	fails       atomic.Pointer[string] // the log directory that fails
	short       atomic.Pointer[func(op vfs.Op, name string) error]
	hangTimeout time.Duration // applies when the directories are next opened
	dirs        *logdirs.Dirs
	manager     *Manager
	image       *metadata.Image

	mu     sync.Mutex
	told   map[ident.TopicIDPartition]metadata.UUID
	asked  int
	refuse *kerr.Error
}

// withDirs runs a test with a new manyDirs fixture in a synctest bubble, and closes the fixture
// afterwards.
func withDirs(t *testing.T, do func(d *manyDirs)) {
	synctest.Test(t, func(t *testing.T) {
		d := &manyDirs{t: t, mem: vfstest.NewMem(nil), told: make(map[ident.TopicIDPartition]metadata.UUID)}
		d.fault = &vfs.Fault{FS: d.mem, Hook: func(op vfs.Op, name string) error {
			if dir := d.fails.Load(); dir != nil && strings.HasPrefix(name, *dir) {
				return syscall.EIO
			}
			if short := d.short.Load(); short != nil {
				return (*short)(op, name)
			}
			return nil
		}}
		d.image = metadata.NewImage("c")
		d.open()
		defer func() { d.close() }()
		level := int16(30)
		d.publish(&metadata.FeatureLevelRecord{Name: "metadata.version", FeatureLevel: level})
		do(d)
	})
}

func (d *manyDirs) open() {
	d.t.Helper()
	var err error
	d.dirs, err = logdirs.Open(logdirs.Options{
		Paths: []string{"/a", "/b", "/c"}, ClusterID: "c", NodeID: node, FS: d.fault, HangTimeout: d.hangTimeout,
		Offline:   func(logdirs.Dir, error) { d.manager.DirsFailed() },
		LogFailed: func(string, int32, error) { d.manager.DirsFailed() },
	})
	if err != nil {
		d.t.Fatal(err)
	}
	d.manager = NewManager(Options{
		NodeID: node, Dirs: d.dirs, Logger: slog.New(slog.DiscardHandler),
		TopicConfig: func(string, map[string]string) (TopicConfig, error) {
			c := log.DefaultConfig()
			c.SegmentBytes, c.FileDeleteDelayMs = 400, 0
			return TopicConfig{Log: c, MinInSyncReplicas: 1}, nil
		},
		Alter:      func(context.Context, *kmsg.AlterPartitionRequest, func(*kmsg.AlterPartitionResponse, error)) {},
		AssignDirs: d.assign,
	})
}

func (d *manyDirs) close() {
	d.manager.Close()
	_ = d.dirs.Close()
}

func (d *manyDirs) assign(_ context.Context, req *kmsg.AssignReplicasToDirsRequest, done func(*kmsg.AssignReplicasToDirsResponse, error)) {
	resp := req.ResponseKind().(*kmsg.AssignReplicasToDirsResponse)
	d.mu.Lock()
	d.asked++
	if d.refuse != nil {
		resp.ErrorCode = d.refuse.Code
	} else {
		for _, dir := range req.Directories {
			rd := kmsg.NewAssignReplicasToDirsResponseDirectory()
			rd.ID = dir.ID
			for _, t := range dir.Topics {
				rt := kmsg.NewAssignReplicasToDirsResponseDirectoryTopic()
				rt.TopicID = t.TopicID
				for _, p := range t.Partitions {
					d.told[ident.TopicIDPartition{TopicID: t.TopicID, Partition: p.Partition}] = dir.ID
					rp := kmsg.NewAssignReplicasToDirsResponseDirectoryTopicPartition()
					rp.Partition = p.Partition
					rt.Partitions = append(rt.Partitions, rp)
				}
				rd.Topics = append(rd.Topics, rt)
			}
			resp.Directories = append(resp.Directories, rd)
		}
	}
	d.mu.Unlock()
	go done(resp, nil)
}

func (d *manyDirs) requests() (asked, told int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.asked, len(d.told)
}

func (d *manyDirs) publish(records ...metadata.Record) {
	d.t.Helper()
	delta := metadata.NewDelta(d.image)
	for _, r := range records {
		if err := delta.Apply(r); err != nil {
			d.t.Fatal(err)
		}
	}
	d.image = delta.Image(d.image.Offset()+int64(len(records)), 1)
	d.manager.Publish(delta, d.image)
}

// topic makes a topic with n partitions that this broker leads.
func (d *manyDirs) topic(name string, n int32) {
	d.t.Helper()
	records := []metadata.Record{&metadata.TopicRecord{Name: name, TopicID: id(name)}}
	for i := range n {
		records = append(records, place(name, i, node, node, 2))
	}
	d.publish(records...)
}

func (d *manyDirs) partition(name string, index int32) *Partition {
	d.t.Helper()
	p, err := d.manager.Partition(name, index)
	if err != nil {
		d.t.Fatal(err)
	}
	return p
}

func (d *manyDirs) dirID(path string) metadata.UUID {
	for _, dir := range d.dirs.Dirs() {
		if dir.Path == path {
			return dir.ID
		}
	}
	d.t.Fatal(path)
	return metadata.UUID{}
}

// pathOf is the directory that a partition's log is in.
func (d *manyDirs) pathOf(p *Partition) string {
	want := d.dirs.DirOf(p.Log())
	for _, dir := range d.dirs.Dirs() {
		if dir.ID == want {
			return dir.Path
		}
	}
	return ""
}

func (d *manyDirs) wantTold(name string, index int32) {
	d.t.Helper()
	d.mu.Lock()
	defer d.mu.Unlock()
	p := d.partition(name, index)
	if got, want := d.told[p.key()], metadata.UUID(d.dirs.DirOf(p.Log())); got != want || want.IsZero() {
		d.t.Errorf("the controller has heard that %s-%d is in %v, want %v", name, index, got, want)
	}
}

// The directories of many replicas are reported in one request, which is retried after a failure. A
// directory that the metadata already shows is not reported.
func TestDirectoriesAreReportedToTheController(t *testing.T) {
	withDirs(t, func(d *manyDirs) {
		d.refuse = kerr.NotController
		d.topic("t", 9)
		time.Sleep(time.Second) // advance the fake clock past the retry backoff
		if asked, told := d.requests(); asked < 2 || told != 0 {
			t.Errorf("asked %d times, told of %d", asked, told)
		}
		d.mu.Lock()
		d.refuse, d.asked = nil, 0
		d.mu.Unlock()
		time.Sleep(maxPlacePause)
		for i := range int32(9) {
			d.wantTold("t", i)
		}
		if asked, _ := d.requests(); asked != 1 {
			t.Errorf("%d requests, want 1", asked)
		}
		p := d.partition("t", 3)
		known := place("t", 3, node, node, 2)
		known.Directories = []metadata.UUID{d.dirs.DirOf(p.Log()), {9}}
		d.publish(known)
		time.Sleep(maxPlacePause)
		if asked, _ := d.requests(); asked != 1 {
			t.Error("the controller was told what it says itself")
		}
	})
}

// When a log directory fails, the waiting requests of its replicas end, appends are refused, and
// the replicas stay offline in any role. Other replicas keep working, and new replicas are created
// in the other directories.
func TestFailedDirectoryTakesOnlyItsReplicasOffline(t *testing.T) {
	withDirs(t, func(d *manyDirs) {
		d.topic("t", 9)
		bad := d.pathOf(d.partition("t", 0))
		var waited error
		d.partition("t", 0).AwaitCommit(7, NoEpoch, func(err error) { waited = err })
		d.fails.Store(&bad)
		_, err := d.partition("t", 0).Append(batch("a"), AcksLeader, NoEpoch, log.Coordinator)
		wantErr(t, "append to a failed directory", err, log.ErrDirOffline)
		synctest.Wait()
		wantErr(t, "the wait for a commit", waited, ErrNotLeader)
		_, err = d.partition("t", 0).Append(batch("a"), AcksLeader, NoEpoch, log.Coordinator)
		wantErr(t, "append to an offline replica", err, ErrStorage)
		offline := 0
		for i := range int32(9) {
			p := d.partition("t", i)
			_, err := p.Read(ReadOptions{LeaderEpoch: NoEpoch, LastFetchedEpoch: NoEpoch, MaxBytes: 100})
			if p.Log() == nil {
				offline++
				wantErr(t, fmt.Sprint("read of ", i), err, ErrStorage)
			} else if err != nil {
				t.Errorf("read of %d: %v", i, err)
			}
		}
		if offline != 3 {
			t.Errorf("%d replicas are offline, want 3", offline)
		}
		if got := d.dirs.Offline(); len(got) != 1 || got[0] != [16]byte(d.dirID(bad)) {
			t.Errorf("offline directories %v", got)
		}
		// The controller elects another leader. The offline replica must not create a new log in
		// order to follow it.
		moved := place("t", 0, 2, node, 2)
		moved.LeaderEpoch, moved.PartitionEpoch = 1, 1
		d.publish(moved)
		if p := d.partition("t", 0); p.Log() != nil {
			t.Error("an offline replica has a log again, in", p.Log().Dir())
		}
		d.topic("u", 6)
		for i := range int32(6) {
			if dir := d.pathOf(d.partition("u", i)); dir == bad || dir == "" {
				t.Errorf("u-%d is in %q", i, dir)
			}
		}
	})
}

// When a log directory is removed, writes to its open files still succeed, but the data is lost.
// The broker must take the directory offline although no write has failed.
func TestVanishedDirectoryIsNoticedWithoutAWriteError(t *testing.T) {
	withDirs(t, func(d *manyDirs) {
		d.topic("t", 3)
		p := d.partition("t", 0)
		bad := d.pathOf(p)
		if err := d.mem.RemoveAll(bad); err != nil {
			t.Fatal(err)
		}
		time.Sleep(6 * time.Second)
		synctest.Wait()
		if got := d.dirs.Offline(); len(got) != 1 || p.Log() != nil {
			t.Errorf("offline directories %v, log %v", got, p.Log())
		}
	})
}

// While a log directory is offline, the broker must not create a new log for a replica whose
// records may be in that directory.
func TestReplicaMayBeInFailedDirectory(t *testing.T) {
	withDirs(t, func(d *manyDirs) {
		d.topic("t", 1)
		bad := d.pathOf(d.partition("t", 0))
		d.close()
		d.fails.Store(&bad)
		d.open()
		whole := metadata.NewDelta(metadata.NewImage("c"))
		for _, r := range []metadata.Record{&metadata.FeatureLevelRecord{Name: "metadata.version", FeatureLevel: 30},
			&metadata.TopicRecord{Name: "t", TopicID: id("t")}} {
			if err := whole.Apply(r); err != nil {
				t.Fatal(err)
			}
		}
		was := place("t", 0, node, node, 2)
		was.PartitionEpoch = 3
		if err := whole.Apply(was); err != nil {
			t.Fatal(err)
		}
		d.image = whole.Image(9, 1)
		d.manager.Publish(whole, d.image)
		if l := d.partition("t", 0).Log(); l != nil {
			t.Error("made anew in", l.Dir())
		}
		d.topic("new", 1)
		if d.partition("new", 0).Log() == nil {
			t.Error("a new partition has no log")
		}
	})
}

// fill appends n batches of one record each. Their values are consecutive numbers, starting at the
// given one.
func (d *manyDirs) fill(p *Partition, from, n int) {
	d.t.Helper()
	for i := range n {
		if _, err := p.Append(batch(fmt.Sprint(from+i)), AcksLeader, NoEpoch, log.Coordinator); err != nil {
			d.t.Fatal(err)
		}
	}
}

// other returns a log directory that does not contain p's log.
func (d *manyDirs) other(p *Partition) string {
	for _, path := range []string{"/a", "/b", "/c"} {
		if path != d.pathOf(p) {
			return path
		}
	}
	return ""
}

func (d *manyDirs) wantValues(p *Partition, n int) {
	d.t.Helper()
	got := logValues(d.t, p.Log())
	if len(got) != n {
		d.t.Fatalf("%d records, want %d", len(got), n)
	}
	for i, v := range got {
		if v != fmt.Sprintf("%d@0", i) {
			d.t.Fatalf("record %d is %s", i, v)
		}
	}
}

// A replica moves while producers write to it. Afterwards it contains all records, waiting requests
// are answered, and the controller knows the new directory.
func TestReplicaMovesWhileItIsWrittenTo(t *testing.T) {
	withDirs(t, func(d *manyDirs) {
		d.topic("t", 2)
		p := d.partition("t", 0)
		d.fill(p, 0, 20)
		was, to := p.Log(), d.other(p)
		var waited error = context.Canceled
		p.AwaitCommit(30, NoEpoch, func(err error) { waited = err })
		if err := d.manager.MoveReplica("t", 0, d.dirID(to)); err != nil {
			t.Fatal(err)
		}
		d.fill(p, 20, 20)
		synctest.Wait()
		time.Sleep(time.Second)
		if d.pathOf(p) != to || d.dirs.Future("t", 0) != nil || p.Log() == was {
			t.Fatalf("the replica is in %s, want %s", d.pathOf(p), to)
		}
		d.fill(p, 40, 5)
		d.wantValues(p, 45)
		d.wantTold("t", 0)
		ld := p.role.Load().leader
		ld.follow(2, 45)
		if waited != nil {
			t.Error("the wait for a commit:", waited)
		}
		res, err := p.Read(ReadOptions{Offset: 3, MaxBytes: 100, AtLeastOne: true, LeaderEpoch: NoEpoch, LastFetchedEpoch: NoEpoch})
		if err != nil || res.HighWatermark != 45 || res.Slice.Len() == 0 {
			t.Error(res, err)
		}
		res.Slice.Close()
		// Moving a replica to the directory that it is already in does nothing. Invalid moves are
		// refused.
		if err := d.manager.MoveReplica("t", 0, d.dirID(to)); err != nil || d.dirs.Future("t", 0) != nil {
			t.Error(err)
		}
		wantErr(t, "a replica of others", d.manager.MoveReplica("t", 7, d.dirID(to)), ErrReplicaNotHere)
		wantErr(t, "an unknown directory", d.manager.MoveReplica("t", 0, metadata.UUID{5}), log.ErrDirOffline)
	})
}

// The throttle for moves between log directories slows the copying, but not appends to the replica.
// A running move can be cancelled, or redirected to another directory.
func TestMoveIsThrottled(t *testing.T) {
	withDirs(t, func(d *manyDirs) {
		d.topic("t", 1)
		p := d.partition("t", 0)
		r := DefaultRates()
		r.MoveDirs = 1000
		d.manager.o.Rates = func() Rates { return r }
		d.manager.Reconfigure()
		d.fill(p, 0, 300) // about 70 bytes each
		from := d.pathOf(p)
		to := d.other(p)
		if err := d.manager.MoveReplica("t", 0, d.dirID(to)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		f := d.dirs.Future("t", 0)
		if f == nil || f.EndOffset() == 0 || f.Size() > 12_000 || d.pathOf(p) != from {
			t.Fatalf("after 5 s: %v", f)
		}
		d.fill(p, 300, 1)
		if err := d.manager.MoveReplica("t", 0, d.dirID(from)); err != nil || d.dirs.Future("t", 0) != nil {
			t.Fatal("taken back:", err)
		}
		time.Sleep(20 * time.Second)
		for _, path := range []string{"/a", "/b", "/c"} {
			if path == from || path == to {
				continue
			}
			if err := d.manager.MoveReplica("t", 0, d.dirID(path)); err != nil {
				t.Fatal(err)
			}
			to = path
		}
		r.MoveDirs = unlimited
		d.manager.Reconfigure()
		time.Sleep(2 * time.Second)
		if d.pathOf(p) != to {
			t.Errorf("in %s, want %s", d.pathOf(p), to)
		}
		d.wantValues(p, 301)
	})
}

// While a replica moves to another log directory, the future log must follow every change of the
// current log: a truncation, records from a new leader, and a higher log start offset.
func TestMoveFollowsTheLog(t *testing.T) {
	withDirs(t, func(d *manyDirs) {
		d.topic("t", 1)
		p := d.partition("t", 0)
		d.fill(p, 0, 20)
		l := p.Log()
		f, err := d.dirs.CreateFuture("t", 0, d.dirID(d.other(p)))
		if err != nil {
			t.Fatal(err)
		}
		same := func(what string) {
			t.Helper()
			for range 100 {
				if err := alignFuture(l, f); err != nil {
					t.Fatal(what, err)
				}
				if f.EndOffset() == l.EndOffset() {
					break
				}
				if _, err := copyOnce(l, f); err != nil {
					t.Fatal(what, err)
				}
			}
			if got, want := logValues(t, f), logValues(t, l); fmt.Sprint(got) != fmt.Sprint(want) ||
				f.StartOffset() != l.StartOffset() || f.EndOffset() != l.EndOffset() || f.LatestEpoch() != l.LatestEpoch() {
				t.Fatalf("%s: copy has %v from %d to %d, want %v from %d to %d",
					what, got, f.StartOffset(), f.EndOffset(), want, l.StartOffset(), l.EndOffset())
			}
		}
		put := func(epoch int32, n int) {
			t.Helper()
			for range n {
				if _, err := l.AppendGuarded(batch("e", "f", "g"), epoch, log.Coordinator, producer.Unverified); err != nil {
					t.Fatal(err)
				}
			}
		}
		same("at first")
		put(3, 3)
		same("a new epoch")
		if err := l.TruncateTo(20); err != nil {
			t.Fatal(err)
		}
		put(5, 4)
		same("truncated, and another leader's records")
		if err := l.TruncateTo(10); err != nil {
			t.Fatal(err)
		}
		same("truncated")
		if err := l.TruncateTo(5); err != nil {
			t.Fatal(err)
		}
		put(7, 6)
		same("truncated once more")
		l.SetHighWatermark(l.EndOffset())
		if _, err := l.DeleteRecordsBefore(9); err != nil { // offset 9 is inside a batch
			t.Fatal(err)
		}
		same("the start has moved")
		if err := l.TruncateFullyAndStartAt(100); err != nil {
			t.Fatal(err)
		}
		put(9, 2)
		same("started anew")
		l.SetHighWatermark(l.EndOffset())
		if _, err := l.DeleteRecordsBefore(104); err != nil {
			t.Fatal(err)
		}
		if err := f.TruncateFullyAndStartAt(0); err != nil {
			t.Fatal(err)
		}
		same("a copy of a log that starts inside a batch")
	})
}

// A broker restarts while a replica moves between log directories. The move must resume and
// complete.
func TestMoveResumesAfterARestart(t *testing.T) {
	withDirs(t, func(d *manyDirs) {
		d.topic("t", 1)
		p := d.partition("t", 0)
		d.fill(p, 0, 50)
		to := d.other(p)
		r := DefaultRates()
		r.MoveDirs = 1
		d.manager.o.Rates = func() Rates { return r }
		d.manager.Reconfigure()
		if err := d.manager.MoveReplica("t", 0, d.dirID(to)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		d.close()
		image := d.image
		d.open()
		if d.dirs.Future("t", 0) == nil {
			t.Fatal("the copy is gone")
		}
		d.image = metadata.NewImage("c")
		d.manager.Publish(metadata.DeltaBetween(d.image, image), image)
		d.image = image
		time.Sleep(2 * time.Second)
		p = d.partition("t", 0)
		if d.pathOf(p) != to {
			t.Errorf("in %s, want %s", d.pathOf(p), to)
		}
		d.wantValues(p, 50)
	})
}

func TestReplicaIsCreatedInTheDirectoryRequestedBefore(t *testing.T) {
	withDirs(t, func(d *manyDirs) {
		for i, path := range []string{"/c", "/c", "/b"} {
			wantErr(t, "not here yet", d.manager.MoveReplica("t", int32(i), d.dirID(path)), ErrReplicaNotHere)
		}
		d.topic("t", 3)
		for i, path := range []string{"/c", "/c", "/b"} {
			if got := d.pathOf(d.partition("t", int32(i))); got != path {
				t.Errorf("t-%d is in %s, want %s", i, got, path)
			}
		}
	})
}
