package logdirs

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sort"
	"strings"
	"syscall"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/protocol/record"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logtest"
	"gregor/test/kit"
)

// history runs one log through a seeded random sequence of operations, crashes, power failures and
// disk errors. In some runs the log has offset gaps, like a follower's replica of a compacted
// topic.
type history struct {
	t     *testing.T
	rnd   *rand.Rand
	clock *logtest.Clock
	disk  *vfstest.Mem
	cfg   log.Config
	gaps  bool
	// skips is true if the empty log jumps ahead like a new replica, and raises is true if its
	// start offset rises later.
	skips, raises bool
	epoch         int32 // the leader epoch of the next batch

	fuse     int  // counts down the disk writes until a crash; 0 means no crash
	dead     bool // the simulated process has crashed
	loseSync bool // the next sync of a segment fails, and loses what it was to write

	d *Dirs
	l *log.Log

	epochs  map[int64]int32 // the leader epoch that was last written at each offset
	written []string        // each record that may be in the log, as "offset:value"
	end     int64           // the log end offset after the written records
	acked   int             // the number of records that must survive a process crash
	flushed int             // the number of records that must also survive a power failure
	// The log must start between keptStart, which a checkpoint has made durable, and start.
	keptStart, start int64
	deleted          int64 // the highest offset to which raiseStart has raised the start
	steps            []string
}

func newHistory(t *testing.T, seed uint64) *history {
	h := &history{t: t, rnd: rand.New(rand.NewPCG(seed, 5)), clock: &logtest.Clock{Ms: logtest.EpochMs}, cfg: *log.DefaultConfig()}
	h.disk, h.epochs = vfstest.NewMem(h.clock.Now), map[int64]int32{}
	h.cfg.SegmentBytes, h.cfg.RetentionMs = 300+h.rnd.IntN(500), -1
	h.cfg.IndexIntervalBytes = 1 + h.rnd.IntN(2)*4000
	h.gaps = h.rnd.IntN(2) == 0
	h.skips, h.raises = h.rnd.IntN(2) == 0, h.rnd.IntN(2) == 0
	if h.rnd.IntN(3) == 0 {
		h.cfg.FlushMessages = 1
		h.cfg.Preallocate = h.rnd.IntN(3) == 0
	}
	return h
}

func (h *history) note(format string, args ...any) {
	h.steps = append(h.steps, fmt.Sprintf(format, args...))
}

func (h *history) failf(format string, args ...any) {
	h.t.Helper()
	h.t.Fatalf("%s\n%s", fmt.Sprintf(format, args...), strings.Join(h.steps, "\n"))
}

// hook injects faults into disk writes. It simulates a crash when h.fuse reaches zero, and a failed
// sync if h.loseSync is set.
func (h *history) hook(op vfs.Op, name string) error {
	if !op.Changes() {
		return nil
	}
	// Never crash during an operation on the lock file. The broker notes a failed sync in that
	// file, and has no protection against a crash before it has done so.
	if h.fuse > 0 && !h.dead && !strings.HasSuffix(name, logfile.LockFile) {
		h.fuse--
		h.dead = h.fuse == 0
		if h.dead && op == vfs.OpWrite {
			return &vfs.ShortWrite{N: h.rnd.IntN(100), Err: logtest.ErrPower}
		}
	}
	if h.dead {
		return logtest.ErrPower
	}
	if h.loseSync && op == vfs.OpSync && strings.HasSuffix(name, logfile.LogSuffix) {
		h.loseSync = false
		return &vfs.LostSync{Err: syscall.EIO}
	}
	return nil
}

// open opens the log. A simulated crash may interrupt that, so it retries until it succeeds. The
// lost argument is true if a power failure has occurred since the log was last open.
func (h *history) open(lost bool) {
	for {
		h.dead, h.fuse = false, 0
		if h.rnd.IntN(2) == 0 {
			h.fuse = 1 + h.rnd.IntN(60)
		}
		d, err := Open(Options{
			Paths: []string{"/d"}, FS: &vfs.Fault{FS: h.disk, Hook: h.hook}, Clock: h.clock.Now, Config: &h.cfg, NodeID: 1, Stepped: true,
		})
		if err == nil && !h.dead {
			h.d = d
			break
		}
		if !h.dead {
			h.failf("the directory does not open: %v", err)
		}
		if err == nil {
			abandonAll(d)
		}
		if h.rnd.IntN(2) == 0 {
			h.note("power failure during a start")
			h.disk, lost = h.disk.Crash(h.rnd), true
		} else {
			h.note("killed during a start")
			h.disk.Kill()
		}
	}
	h.fuse = 0
	if err := h.d.Broken("t", 0); err != nil {
		h.failf("the log does not open: %v", err)
	}
	h.l = h.d.Get("t", 0)
	if h.l == nil {
		if h.flushed > 0 || !lost && h.acked > 0 {
			h.failf("the log is gone; %d were flushed, %d acknowledged", h.flushed, h.acked)
		}
		var err error
		if h.l, err = h.d.Create("t", [16]byte{1}, 0, [16]byte{}, &h.cfg); err != nil {
			h.failf("%v", err)
		}
	}
	if err := h.l.FlushRecovered(); err != nil {
		h.failf("%v", err)
	}
	h.look(lost)
}

// look checks that the log has all records that must have survived, and no unexpected ones. The
// lost argument is true after a power failure.
func (h *history) look(lost bool) {
	start := h.l.StartOffset()
	if start < h.keptStart || start > h.start {
		h.failf("the log starts at %d, want %d to %d", start, h.keptStart, h.start)
	}
	h.start = start
	got, err := logtest.Values(h.l, start)
	if err != nil {
		h.failf("%v", err)
	}
	// The deleted records count as present.
	got = slices.Concat(h.written[:h.countBelow(start)], got)
	h.note("the log has %d of %d, flushed %d, acknowledged %d", len(got), len(h.written), h.flushed, h.acked)
	if len(got) > len(h.written) || !slices.Equal(got, h.written[:len(got)]) {
		h.failf("the log has %v, written was %v", got, h.written)
	}
	least := h.flushed
	if !lost {
		least = h.acked
	}
	if len(got) < least {
		h.failf("the log has %d, there must be %d", len(got), least)
	}
	for i := h.countBelow(start); i < len(got); i++ {
		offset := h.offsetOf(i)
		// A crash may bring deleted records back without their epochs.
		if epoch := h.l.EpochForOffset(offset); epoch != h.epochs[offset] && (epoch >= 0 || offset >= h.deleted) {
			h.failf("offset %d has the leader epoch %d, want %d; the epochs are %v", offset, epoch, h.epochs[offset], h.l.Epochs())
		}
	}
	h.written, h.acked, h.end = got, len(got), h.l.EndOffset()
	h.flushed = min(h.flushed, len(got))
	if lost || h.cfg.FlushMessages == 1 { // the records are on disk after the restart
		h.flushed = len(got)
	}
}

// countBelow returns how many of the written records lie below offset.
func (h *history) countBelow(offset int64) int {
	return sort.Search(len(h.written), func(i int) bool { return h.offsetOf(i) >= offset })
}

func (h *history) offsetOf(i int) (offset int64) {
	fmt.Sscan(strings.ReplaceAll(h.written[i], ":", " "), &offset)
	return offset
}

// step performs a random operation on the log. If the simulated process crashes, step restarts it.
func (h *history) step() {
	h.clock.Ms += 100
	if h.rnd.IntN(4) == 0 {
		h.fuse = 1 + h.rnd.IntN(30)
	}
	var err error
	switch k := h.rnd.IntN(13); {
	case h.end == 0 && h.skips:
		err = h.skipAhead()
	case k < 7:
		err = h.append()
	case k == 7:
		err = h.l.Flush(h.end)
		if err == nil {
			h.note("flush to %d", h.end)
			h.flushed = len(h.written)
		}
	case k == 8:
		err = h.d.Checkpoint()
		h.note("checkpoint: %v", err)
		if err == nil && !h.dead && h.flushed > 0 {
			h.keptStart = h.start
		}
	case k == 9:
		err = h.truncate()
	case k == 10:
		h.loseSync = true
		err = h.l.Flush(h.end)
		h.loseSync = false
		if err == nil {
			h.flushed = len(h.written)
		}
		h.note("flush with a disk that may fail: %v", err)
	case k == 11:
		h.dead = true
	case k == 12 && h.raises:
		err = h.raiseStart()
	}
	switch {
	case !h.dead && err == nil:
		h.fuse = 0
	case h.rnd.IntN(2) == 0:
		h.note("power failure: %v", err)
		abandonAll(h.d)
		h.disk = h.disk.Crash(h.rnd)
		h.open(true)
	default:
		h.note("killed: %v", err)
		abandonAll(h.d)
		h.disk.Kill()
		h.open(false)
	}
}

func (h *history) append() error {
	var all []byte
	at := h.end
	before := len(h.written)
	for range 1 + h.rnd.IntN(3) {
		if h.gaps && h.rnd.IntN(2) == 0 {
			at += h.rnd.Int64N(20)
		}
		v := fmt.Sprint("v", h.rnd.IntN(1000), strings.Repeat("x", h.rnd.IntN(60)))
		b := logtest.Batch(v)
		b.SetBaseOffset(at)
		h.epoch += int32(h.rnd.IntN(4) / 3)
		b.SetLeaderEpoch(h.epoch)
		h.epochs[at] = h.epoch
		all = append(all, b...)
		h.written = append(h.written, fmt.Sprintf("%d:%s", at, v))
		at = record.Batch(b).NextOffset()
	}
	_, err := h.l.AppendFollower(all)
	h.note("append %v: %v", h.written[before:], err)
	if err != nil {
		return err
	}
	h.end, h.acked = at, len(h.written)
	if h.cfg.FlushMessages == 1 {
		h.flushed = h.acked
	}
	return nil
}

// skipAhead restarts the empty log at a later offset.
func (h *history) skipAhead() error {
	h.start = 1 + h.rnd.Int64N(50)
	err := h.l.TruncateFullyAndStartAt(h.start)
	h.note("skip to %d: %v", h.start, err)
	h.end = h.start
	return err
}

// raiseStart deletes some of the flushed records, but never the last one.
func (h *history) raiseStart() error {
	if h.flushed == 0 {
		return nil
	}
	h.start = max(h.start, h.offsetOf(h.rnd.IntN(h.flushed)))
	h.deleted = max(h.deleted, h.start)
	err := h.l.FollowStart(h.start)
	h.note("raise the start to %d: %v", h.start, err)
	return err
}

func (h *history) truncate() error {
	deleted := h.countBelow(h.start)
	if len(h.written) == deleted {
		return nil
	}
	i := deleted + h.rnd.IntN(len(h.written)-deleted)
	to := h.offsetOf(i)
	h.flushed, h.acked = min(h.flushed, i), min(h.acked, i)
	err := h.l.TruncateTo(to)
	h.note("truncate to %d: %v", to, err)
	if err == nil {
		h.written, h.end = h.written[:i:i], h.l.EndOffset()
		// The new leader's next records may have an older epoch than the removed ones.
		h.epoch = 0
		if i > 0 {
			h.epoch = h.epochs[h.offsetOf(i-1)]
		}
	}
	return err
}

func abandonAll(d *Dirs) {
	d.background.stop()
	for l := range d.All() {
		l.Maintenance().Abandon()
	}
}

// TestHistories runs random operations on a log. A process crash or a power failure can occur at
// any write to the disk, even during startup, and syncs can fail. These invariants must hold:
//   - Flushed records always survive.
//   - Acknowledged records survive a process crash.
//   - The log has no gaps, and contains only records that were written.
//   - Each record has its leader epoch.
//   - The log start offset is never too high, and survives once it is in a checkpoint.
//   - Every start succeeds.
//
// GREGOR_SEED selects the first seed.
func TestHistories(t *testing.T) {
	histories := 500
	if kit.Race {
		histories = 50 // the run without the race detector covers all 500
	}
	for seed := range kit.Seeds(histories, 852770808037, 798, 3744, 4084, 9467) {
		h := newHistory(t, seed)
		h.note("seed %d, gaps %v, segments of %d, flush.messages=%d, preallocate %v",
			seed, h.gaps, h.cfg.SegmentBytes, h.cfg.FlushMessages, h.cfg.Preallocate)
		h.open(false)
		for range 40 {
			h.step()
		}
	}
}
