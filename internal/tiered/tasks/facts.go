package tasks

import (
	"gregor/internal/storage/log"
	"gregor/internal/tiered/catalog"
)

// mode says what the settings of a topic ask for.
type mode int

const (
	// keeping is the mode of all doubtful cases: nothing is copied, and nothing is deleted.
	keeping     mode = iota
	copying          // segments are copied, and expire
	expiring         // remote.log.copy.disable: segments expire, and no more are copied (KIP-950)
	switchedOff      // remote.log.delete.on.disable: all remote segments are given up (KIP-950)
)

func modeOf(config *log.Config, role Role) mode {
	settings := config.Tiering
	switch {
	case config.IsProvisional() || role.Restoring:
		return keeping
	case !settings.Enabled && settings.DeleteOnDisable:
		return switchedOff
	case !settings.Enabled || config.CleanupCompact:
		return keeping
	case settings.CopyDisabled:
		return expiring
	}
	return copying
}

// facts describe a replica and its segments at about one moment.
type facts struct {
	view    catalog.View
	role    Role
	mode    mode
	config  *log.Config
	lineage catalog.Lineage
	nowMs   int64

	localStart    int64
	localBytes    int64 // of the local segments that have records at or above the log start
	highWatermark int64
	stable        int64 // the last stable offset

	expiredEnd func(cfg *log.Config, from, nowMs int64) int64 // see [log.Log.ExpiredEnd]
}

// readFacts reads the state of a replica. The log is nil if the replica is offline, or has changed meanwhile.
//
// The log goes on while it is read. The order of the readings keeps each error on the safe side. The local start is read before the
// size, so a segment that is deleted between them is not counted at all, and retention deletes less. The last stable offset is read
// before the high watermark, so a segment below it is never taken for uncopied because the high watermark was still lower.
func (t *Tasks) readFacts(replica Replica, view catalog.View) (facts, *log.Log) {
	f := facts{view: view, role: replica.Role(), nowMs: t.o.Now().UnixMilli()}
	l := replica.Log()
	if l == nil {
		return facts{}, nil
	}
	f.expiredEnd = l.ExpiredEnd
	f.config = l.Config()
	f.mode = modeOf(f.config, f.role)
	f.stable = l.LastStableOffset()
	f.highWatermark = l.HighWatermark()
	f.localStart = l.LocalStartOffset()
	f.lineage = catalog.LineageOf(l)
	f.localStart = max(f.localStart, f.lineage.Start)
	f.localBytes, _, _ = l.SizeFrom(f.localStart)
	// A replica that has become a follower may have truncated its log in the middle of these readings.
	if replica.Role() != f.role || replica.Log() != l {
		return facts{}, nil
	}
	return f, l
}
