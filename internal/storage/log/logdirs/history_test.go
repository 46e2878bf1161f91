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

// history is the life of one log through kills, power failures and disks that fail, drawn from a
// seed. The log is a copy of a compacted one or not, so it may have gaps.
type history struct {
	t     *testing.T
	rnd   *rand.Rand
	clock *logtest.Clock
	disk  *vfstest.Mem
	cfg   log.Config
	gaps  bool

	fuse     int  // changes of the disk until the process dies; 0: it lives on
	dead     bool // the process
	loseSync bool // the next sync of a segment fails, and loses what it was to write

	d *Dirs
	l *log.Log

	written []string // "offset:value" of all that may be in the log
	end     int64    // the offset after it
	acked   int      // so many are there as long as only the process ends
	flushed int      // so many are there whatever happens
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

// hook kills the process when h.fuse reaches zero.
func (h *history) hook(op vfs.Op, name string) error {
	if !op.Changes() {
		return nil
	}
	// Do not kill the process between a failed sync and the mark in the lock file. Nothing protects
	// that window.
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

// start opens the log, once or again and again, until a start lives to its end. lost says that the
// power was lost since the log was used.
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

// look compares the log with what has to be there.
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
	if lost || h.cfg.FlushMessages == 1 { // a start has synced it
		h.flushed = len(got)
	}
}

// step does something with the log; if the process dies, it is started again.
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

// TestHistories ends the process or the power at any change of the disk, starts included, and lets
// syncs fail. What was flushed is always there, and what was acknowledged as long as the power
// stays; nothing is there that was not written, nothing is missing in between, and every start
// succeeds. With GREGOR_SEED=7 it begins with history 7.
func TestHistories(t *testing.T) {
	histories := 500
	if kit.Race {
		histories = 50 // the gate plays all of them without the detector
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
