package tasks

import (
	"gregor/internal/storage/log"
	"gregor/internal/tiered/catalog"
)

// mode is the tiering behavior that a topic's settings select.
type mode int

const (
	// In the keeping mode, no segment is copied to the remote store or deleted from it. This mode
	// is also the safe choice whenever the settings are uncertain.
	keeping     mode = iota
	copying          // segments are copied, and expire
	expiring         // remote.log.copy.disable: segments expire, and no more are copied (KIP-950)
	switchedOff      // remote.log.delete.on.disable: all remote segments are deleted (KIP-950)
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

// facts is a snapshot of a replica and its remote segments. It is used to decide which segments to
// upload or delete next.
type facts struct {
	view    catalog.View
	role    Role
	mode    mode
	config  *log.Config
	lineage catalog.Lineage
	nowMs   int64

	localStart    int64
	localBytes    int64 // size of the local segments with records at or above the log start
	highWatermark int64
	stable        int64 // the last stable offset

	expiredEnd func(cfg *log.Config, from, nowMs int64) int64 // see [log.Log.ExpiredEnd]
}

// readFacts reads a replica's role, configuration, offsets and size. The returned log is nil if the
// replica is offline, or got another role or another log during the call.
//
// Appends and deletions continue during the call. The order of the reads makes them harmless:
//   - The local start offset is read before the size. A segment that is deleted in between is not
//     counted, so retention deletes less, never more.
//   - The last stable offset, which limits uploads, is read before the high watermark, and so never
//     exceeds it. Otherwise a segment above the high watermark could be chosen for upload, and its
//     existing copy in the remote store be overlooked.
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
	// Discard the values if the role or the log has changed while they were read. For example, a
	// replica that has become a follower may have truncated its log.
	if replica.Role() != f.role || replica.Log() != l {
		return facts{}, nil
	}
	return f, l
}
