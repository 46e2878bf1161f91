package zk

import (
	"context"
	"crypto/sha256"
	"fmt"
	"math"
	"slices"
	"strconv"
)

// overtakenPath is the parent of the znodes that this file calls stamps. A stamp stores the zxid at
// which a client request changed a setting. It keeps an older, still pending change by
// kafka-configs --zookeeper from overwriting that setting.
const overtakenPath = ownPath + "/overtaken"

// stampPath returns the path of the znode that records when a client last changed one setting of a
// user or broker. The name is a hash, because a key may contain any characters.
func stampPath(entity, key string) string {
	sum := sha256.Sum256([]byte(entity + "\n" + key))
	return fmt.Sprintf("%s/%x", overtakenPath, sum[:12])
}

func (f *fence) writeStamps(ctx context.Context, changed entityKeys, zxid int64) error {
	stamps := subtrees{}
	for entity, keys := range changed {
		for _, key := range keys {
			stamps[stampPath(entity, key)] = true
		}
	}
	return f.putAll(ctx, overtakenPath, stamps, strconv.AppendInt(nil, zxid, 10))
}

// stampAnnouncement records in ZooKeeper that the config change notification at path p must never
// be applied. To get the zxid of this write, call readStamp with the key wholeAnnouncement.
func (f *fence) stampAnnouncement(ctx context.Context, p string) error {
	return f.writeStamps(ctx, entityKeys{p: {wholeAnnouncement}}, math.MaxInt64)
}

const wholeAnnouncement = ""

// withoutOvertaken filters a pending change by kafka-configs --zookeeper. It drops the settings
// that a Kafka client has changed after zxid, so that the newer values win.
func (m *Mirror) withoutOvertaken(s *session, change configChange, zxid int64) (configChange, error) {
	overtaken, _, err := s.splitByStamps(m.ctx, change.path(), change.supportedKeys(), zxid)
	if len(overtaken) > 0 {
		m.log.Info("a change of kafka-configs --zookeeper has waited, and some settings keep their newer values",
			"entity", change.Entity, "settings", Examples(overtaken))
	}
	return change.without(overtaken), err
}

// splitByStamps splits the given setting names into two lists: the settings that a Kafka client has
// changed after zxid, and all others.
func (s *session) splitByStamps(ctx context.Context, entity string, keys []string, zxid int64) (newer, others []string, err error) {
	stamps := make([]int64, len(keys))
	err = parallel(len(keys), window, func(i int) (err error) {
		stamps[i], err = s.readStamp(ctx, entity, keys[i])
		return err
	})
	for i, key := range keys {
		if stamps[i] > zxid {
			newer = append(newer, key)
		} else {
			others = append(others, key)
		}
	}
	return newer, others, err
}

// readStamp returns the zxid at which a Kafka admin request last changed a setting, or 0 if no zxid
// is recorded. The controller records the zxid only when an older change by kafka-configs
// --zookeeper may still be pending, and could overwrite the setting.
func (s *session) readStamp(ctx context.Context, entity, key string) (int64, error) {
	n, err := s.find(ctx, stampPath(entity, key))
	if err != nil || n.stat == nil {
		return 0, err
	}
	zxid, _ := strconv.ParseInt(string(n.data), 10, 64) // invalid data counts as 0
	// Cap the stored zxid, because zxids start over if the znodes are copied to another ensemble.
	return min(zxid, n.stat.Mzxid), nil
}

// sweepStamps deletes the znodes that record when a client request last changed a setting. They are
// needed only while changes by kafka-configs --zookeeper are pending. Leftovers do no harm, so
// errors are ignored, and the next poll tries again.
func (m *Mirror) sweepStamps(f *fence) {
	names, _ := f.s.list(m.ctx, overtakenPath)
	for some := range slices.Chunk(childPaths(overtakenPath, names), maxDeletes) {
		if !m.deleteUnusedStamps(f, some) {
			return
		}
	}
}

func (m *Mirror) deleteUnusedStamps(f *fence, paths []string) (deleted bool) {
	m.ordering.Lock()
	defer m.ordering.Unlock()
	names, err := f.s.list(m.ctx, changesPath)
	return err == nil && len(announcementPaths(names)) == 0 && f.deleteAll(m.ctx, paths) == nil
}
