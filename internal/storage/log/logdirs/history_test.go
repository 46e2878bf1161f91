package logdirs

import (
	"fmt"
	"math/rand/v2"
	"slices"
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

	fuse     int  // counts down the disk writes until a crash; 0 means no crash
	dead     bool // the simulated process has crashed
	loseSync bool // the next sync of a segment fails, and loses what it was to write

	d *Dirs
	l *log.Log

	written []string // each record that may be in the log, as "offset:value"
	end     int64    // the log end offset after the written records
	acked   int      // the number of records that must survive a process crash
	flushed int      // the number of records that must also survive a power failure
	steps   []string
}

func newHistory(t *testing.T, seed uint64) *history {
	h := &history{t: t, rnd: rand.New(rand.NewPCG(seed, 5)), clock: &logtest.Clock{Ms: logtest.EpochMs}, cfg: *log.DefaultConfig()}
	h.disk = vfstest.NewMem(h.clock.Now)
	h.cfg.SegmentBytes, h.cfg.RetentionMs = 300+h.rnd.IntN(500), -1
	h.cfg.IndexIntervalBytes = 1 + h.rnd.IntN(2)*4000
	h.gaps = h.rnd.IntN(2) == 0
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

// start opens the log. A simulated crash may interrupt that, so it retries until it succeeds. The
// lost argument is true if a power failure has occurred since the log was last open.
func (h *history) start(lost bool) {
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
	got, err := logtest.Values(h.l, 0)
	if err != nil {
		h.failf("%v", err)
	}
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
	h.written, h.acked, h.end = got, len(got), h.l.EndOffset()
	h.flushed = min(h.flushed, len(got))
	if lost || h.cfg.FlushMessages == 1 { // the records are on disk after the restart
		h.flushed = len(got)
	}
}

// step performs a random operation on the log. If the simulated process crashes, step restarts it.
func (h *history) step() {
	h.clock.Ms += 100
	if h.rnd.IntN(4) == 0 {
		h.fuse = 1 + h.rnd.IntN(30)
	}
	var err error
	switch k := h.rnd.IntN(12); {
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
		h.note("checkpoint")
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
	}
	switch {
	case !h.dead && err == nil:
		h.fuse = 0
	case h.rnd.IntN(2) == 0:
		h.note("power failure: %v", err)
		abandonAll(h.d)
		h.disk = h.disk.Crash(h.rnd)
		h.start(true)
	default:
		h.note("killed: %v", err)
		abandonAll(h.d)
		h.disk.Kill()
		h.start(false)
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
		b.SetLeaderEpoch(0)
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

func (h *history) truncate() error {
	if len(h.written) == 0 {
		return nil
	}
	i := h.rnd.IntN(len(h.written))
	var to int64
	fmt.Sscan(h.written[i], &to)
	h.flushed, h.acked = min(h.flushed, i), min(h.acked, i)
	err := h.l.TruncateTo(to)
	h.note("truncate to %d: %v", to, err)
	if err == nil {
		h.written, h.end = h.written[:i:i], h.l.EndOffset()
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
//   - Every start succeeds.
//
// GREGOR_SEED selects the first seed.
func TestHistories(t *testing.T) {
	histories := 500
	if kit.Race {
		histories = 50 // the run without the race detector covers all 500
	}
	for seed := range kit.Seeds(histories, 852770808037) {
		h := newHistory(t, seed)
		h.note("seed %d, gaps %v, segments of %d, flush.messages=%d, preallocate %v",
			seed, h.gaps, h.cfg.SegmentBytes, h.cfg.FlushMessages, h.cfg.Preallocate)
		h.start(false)
		for range 40 {
			h.step()
		}
	}
}
