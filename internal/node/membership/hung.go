package membership

import (
	"errors"
	"sync/atomic"
	"time"

	"gregor/internal/protocol/logreport"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// These errors are the reasons for which hung disks make a broker ask to be fenced.
var (
	errAllDisksHang = errors.New("no disk of this broker's log directories answers")
	errHangIgnored  = errors.New(
		"the disk of a log directory does not answer, and the controller cannot move the leaderships of a single disk")
)

// hungDisks reports in this broker's heartbeats which log directories are hung or full. The zero
// value reports none.
type hungDisks struct {
	// dirs is a *logdirs.Dirs, except in tests.
	dirs interface {
		Hung() [][16]byte
		Full() [][16]byte
		Exhausted() [][16]byte
		AnyWorks() bool
	}
	// ignoredSince is when the controller first failed to acknowledge a hung disk that a heartbeat
	// reported. It is nil if the last response acknowledged all hung disks.
	ignoredSince atomic.Pointer[time.Time]
}

func (h *hungDisks) list() [][16]byte {
	if h.dirs == nil {
		return nil
	}
	return h.dirs.Hung()
}

func (h *hungDisks) tell(req *kmsg.BrokerHeartbeatRequest) {
	if h.dirs != nil {
		logreport.SetHungDirs(&req.UnknownTags, h.dirs.Hung())
		logreport.SetFullDirs(&req.UnknownTags, h.dirs.Full(), h.dirs.Exhausted())
	}
}

func (h *hungDisks) answered(req *kmsg.BrokerHeartbeatRequest, resp *kmsg.BrokerHeartbeatResponse) {
	if len(logreport.HungDirs(&req.UnknownTags)) > len(logreport.HungDirs(&resp.UnknownTags)) {
		h.ignoredSince.CompareAndSwap(nil, new(time.Now()))
	} else {
		h.ignoredSince.Store(nil)
	}
}

// disksNeedFence returns an error if this broker must ask to be fenced because of hung disks. There
// are two cases:
//   - No disk works.
//   - The broker has reported a hung disk, and the controller has ignored the report for
//     log.dir.failure.timeout.ms. Even such a controller honors a request to be fenced.
//
// Apache Kafka's broker exits after that timeout. A fenced broker can instead resume when its disk
// responds again.
func (g *Registration) disksNeedFence() error {
	since := g.hung.ignoredSince.Load()
	switch {
	case len(g.hung.list()) == 0:
		return nil
	case !g.hung.dirs.AnyWorks():
		return errAllDisksHang
	case since != nil && time.Since(*since) >= g.live.Load().Millis("log.dir.failure.timeout.ms"):
		return errHangIgnored
	}
	return nil
}
