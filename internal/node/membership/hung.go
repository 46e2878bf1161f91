package membership

import (
	"errors"
	"sync/atomic"
	"time"

	"gregor/internal/protocol/logreport"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Why a broker asks to be fenced.
var (
	errAllDisksHang = errors.New("no disk of this broker's log directories answers")
	errHangIgnored  = errors.New("the disk of a log directory does not answer, and the controller cannot move the leaderships of a single disk")
)

// hungDisks tells the controller which disks hang or stay full. Its zero value knows of no disks.
type hungDisks struct {
	dirs interface { // a *log.Dirs
		Hung() [][16]byte
		Full() [][16]byte
		Exhausted() [][16]byte
		AnyWorks() bool
	}
	ignoredSince atomic.Pointer[time.Time] // nil unless the controller has ignored a hung disk in its last answer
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

// disksNeedFence returns why this broker must be fenced for its disks, or nil. Every controller understands that request. Apache Kafka's
// broker stops if the controller has not acted on a failed directory for log.dir.failure.timeout.ms. This one can come back.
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
