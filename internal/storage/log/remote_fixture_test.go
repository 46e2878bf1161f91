package log_test

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"testing"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logdirs"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
	"gregor/internal/storage/log/logtest"
)

const tieredDir = "/a/t-0"

// tieredNode simulates a broker with tiered storage and one log. Tests run its background tasks,
// such as retention, explicitly.
type tieredNode struct {
	t     *testing.T
	clock *logtest.Clock
	disk  *vfstest.Mem
	hook  func(op vfs.Op, name string) error // nil: no fault
	plain bool                               // the broker has no tiered storage
	d     *logdirs.Dirs
	l     *log.Log
}

// tieredConfig returns a log configuration with tiered storage, in which a local segment may be
// deleted as soon as it is uploaded.
func tieredConfig(change ...func(*log.Config)) *log.Config {
	cfg := log.DefaultConfig()
	cfg.IndexIntervalBytes = 1
	cfg.SegmentIndexBytes = 1200
	cfg.Tiering = log.Tiering{Enabled: true, LocalRetentionMs: -1, LocalRetentionBytes: 1}
	for _, do := range change {
		do(cfg)
	}
	return cfg
}

func switchedOff(cfg *log.Config) { cfg.Tiering = log.Tiering{DeleteOnDisable: true} }

func settingsLost(cfg *log.Config) { cfg.Tiering = log.Tiering{} }

func newTieredNode(t *testing.T) *tieredNode {
	clock := &logtest.Clock{Ms: logtest.EpochMs}
	n := &tieredNode{t: t, clock: clock, disk: vfstest.NewMem(clock.Now)}
	n.start()
	l, err := n.d.Create("t", [16]byte{1}, 0, n.d.Dirs()[0].ID, tieredConfig())
	n.must(err)
	n.l = l
	return n
}

func (n *tieredNode) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

// start opens the log directories, as a starting broker does. The log does not have its topic's
// tiered storage settings yet.
func (n *tieredNode) start() {
	n.t.Helper()
	fsys := &vfs.Fault{FS: n.disk, Hook: func(op vfs.Op, name string) error {
		if n.hook == nil {
			return nil
		}
		return n.hook(op, name)
	}}
	d, err := logdirs.Open(logdirs.Options{Paths: []string{"/a", "/b"}, ClusterID: "c", NodeID: 1, FS: fsys, Clock: n.clock.Now,
		Logger: slog.New(slog.DiscardHandler), Config: tieredConfig(settingsLost), Stepped: true, Tiered: !n.plain})
	n.must(err)
	n.must(d.Broken("t", 0))
	d.SetBrokerEpoch(7)
	n.d = d
	n.l = d.Get("t", 0)
}

func (n *tieredNode) stop() {
	n.t.Helper()
	n.must(n.d.Close())
}

// losePower simulates a power failure. The disk argument is the state of the disk after the
// failure, which the next start uses.
func (n *tieredNode) losePower(disk *vfstest.Mem) {
	n.disk = disk
	n.hook = nil
}

func (n *tieredNode) remove(paths ...string) {
	n.t.Helper()
	for _, path := range paths {
		n.must(logio.RemoveFile(n.disk, path))
	}
}

// becomeKafkas removes gregor's own files, so that the directory looks as if Apache Kafka had
// written it.
func (n *tieredNode) becomeKafkas() {
	n.remove(tieredDir+"/"+logfile.RemoteNoteFile, "/a/"+logfile.SegmentListFile, "/a/"+logfile.RunFileName, logfile.LockPath("/a"))
}

// fill writes the offsets 0 to 10:
//   - Five sealed segments have two offsets each, and the active segment has offset 10.
//   - Segment i, counted from 0, has leader epoch i.
//   - Producer 7 begins a transaction at offset 1, which stays open.
//   - Producer 8 begins a transaction at offset 3, which is aborted at offset 7.
func (n *tieredNode) fill() *tieredNode {
	n.t.Helper()
	for offset := range 11 {
		epoch := int32(offset / 2)
		var err error
		switch offset {
		case 1:
			_, err = n.l.AppendLeader(logtest.TxnBatch(7, 0, 0, "1"), epoch, log.Client)
		case 3:
			_, err = n.l.AppendLeader(logtest.TxnBatch(8, 0, 0, "3"), epoch, log.Client)
		case 7:
			_, err = n.l.AppendMarker(log.Marker{ProducerID: 8}, epoch)
		default:
			_, err = n.l.AppendLeader(logtest.BatchAt(logtest.EpochMs+int64(offset), fmt.Sprint(offset)), epoch, log.Client)
		}
		n.must(err)
		if offset%2 == 1 {
			n.must(n.l.Roll())
		}
	}
	n.l.SetHighWatermark(11)
	return n
}

const filledEpochs = "[{0 0} {1 2} {2 4} {3 6} {4 8} {5 10}]"

// moveToRemote marks the records below end as uploaded, and lets retention delete their local
// segments.
func (n *tieredNode) moveToRemote(end int64) *tieredNode {
	n.t.Helper()
	n.l.SetCopied(end, int32(end-1)/2)
	n.retain()
	n.wantStarts(n.l.StartOffset(), end)
	return n
}

// seenNow simulates a successful check that the remote store has all the segments that were
// uploaded.
func (n *tieredNode) seenNow() log.SeenCopies {
	end := n.l.Copied()
	return log.SeenCopies{End: end, LastEpoch: n.l.EpochForOffset(end - 1), Until: time.Now().Add(time.Hour)}
}

func (n *tieredNode) retain() {
	n.t.Helper()
	_, err := n.l.DeleteSeen(n.seenNow())
	n.must(err)
}

func (n *tieredNode) wantStarts(start, local int64) {
	n.t.Helper()
	if n.l.StartOffset() != start || n.l.LocalStartOffset() != local {
		n.t.Fatalf("the log starts at %d, locally at %d; want %d and %d", n.l.StartOffset(), n.l.LocalStartOffset(), start, local)
	}
}

func (n *tieredNode) wantEpochs(want string) {
	n.t.Helper()
	if got := fmt.Sprint(n.l.Epochs()); got != want {
		n.t.Fatalf("the epochs are %s, want %s", got, want)
	}
}

// wantOpenTransaction checks that producer 7's transaction, which begins at offset 1, is still
// open.
func (n *tieredNode) wantOpenTransaction() {
	n.t.Helper()
	if got := n.l.LastStableOffset(); got != 1 {
		n.t.Fatalf("the last stable offset is %d, want 1; the producers are %v", got, n.l.Producers())
	}
}

// wantNoGap checks that every offset from the local start on can be read.
func (n *tieredNode) wantNoGap() {
	n.t.Helper()
	got, err := logtest.Values(n.l, n.l.LocalStartOffset())
	n.must(err)
	if int64(len(got)) != n.l.EndOffset()-n.l.LocalStartOffset() {
		n.t.Fatalf("from %d to %d the log has %q", n.l.LocalStartOffset(), n.l.EndOffset(), got)
	}
}

func (n *tieredNode) has(kind health.Kind) (found bool) {
	n.d.ReportProblems(func(p health.Problem) { found = found || p.Kind == kind })
	return found
}

// copyOf reads a whole segment.
func copyOf(l *log.Log, base int64) (*log.SegmentCopy, []byte, error) {
	c, err := l.OpenSegment(base)
	if err != nil {
		return nil, nil, err
	}
	records, err := io.ReadAll(c.Records)
	return c, records, errors.Join(err, c.Records.Close())
}
