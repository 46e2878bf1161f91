package restore

import (
	"strconv"
	"strings"
	"time"

	"gregor/internal/backup/archive"
	"gregor/internal/base/words"
)

// Expired says what happens to restored records that are older than their topic's retention.
type Expired string

// Without a choice, a restore says what would be deleted, and refuses if that is most of a topic.
const (
	KeepExpired   Expired = "keep"
	DeleteExpired Expired = "delete"
)

const retentionKey, retentionBytesKey = "retention.ms", "retention.bytes"

// checkRetention reports the records that the cluster would delete as soon as a topic is open. They
// have aged since the backup, and retention counts from their timestamps.
func (p *Plan) checkRetention(t *Topic) {
	if !strings.Contains(t.effective["cleanup.policy"], "delete") {
		return
	}
	p.checkSize(t)
	retentionMs, err := strconv.ParseInt(t.effective[retentionKey], 10, 64)
	if err != nil || retentionMs < 0 {
		return
	}
	var sure, possible int64
	for i, log := range t.saved.Logs {
		s, most := expiredIn(t.pieces[i], log, time.Now().UnixMilli()-retentionMs)
		sure += s
		possible += most
	}
	_, isChosen := p.o.Settings[retentionKey]
	switch {
	case possible == 0:
	case p.o.Expired == KeepExpired:
		t.set(retentionKey, "-1")
		p.note("Topic %s gets retention.ms=-1 instead of %d, so that it keeps its old records. Set it back when you no longer need them.",
			t.Name, retentionMs)
	case sure > t.Offsets/2 && p.o.Expired != DeleteExpired && !isChosen:
		p.obstacle("%d of the %d offsets of topic %s are older than its retention.ms=%d, so the cluster would delete them at once. "+
			"Keep them with --expired keep, or agree with --expired delete.", sure, t.Offsets, t.Name, retentionMs)
	default:
		p.note("Up to %d of the %d offsets of topic %s are older than its retention.ms=%d, so the cluster will delete them. "+
			"--expired keep prevents that.", possible, t.Offsets, t.Name, retentionMs)
	}
}

// expiredIn returns the least and the most offsets from a log's start that have only records from
// before a time.
func expiredIn(pieces archive.Pieces, log archive.Partition, limitMs int64) (least, most int64) {
	for _, piece := range pieces {
		upToEnd := min(piece.To, log.End) - log.Start
		if piece.NewestMs >= limitMs && piece.OldestMs < limitMs {
			return least, upToEnd
		}
		if piece.NewestMs >= limitMs {
			break
		}
		least = upToEnd
	}
	return least, least
}

// checkSize reports a topic that is larger than retention.bytes allows. Its backup may have records
// that compaction had removed, and new segments end elsewhere.
func (p *Plan) checkSize(t *Topic) {
	limit, err := strconv.ParseInt(t.effective[retentionBytesKey], 10, 64)
	var largest int64
	for _, pieces := range t.pieces {
		largest = max(largest, pieces.SizeBytes())
	}
	switch {
	case err != nil || limit < 0 || largest <= limit:
	case p.o.Expired == KeepExpired:
		t.set(retentionBytesKey, "-1")
		p.note("Topic %s gets retention.bytes=-1 instead of %d, so that it keeps its old records.", t.Name, limit)
	default:
		p.note("A partition of topic %s has %s, and retention.bytes=%d, so the cluster may delete its oldest records. "+
			"--expired keep prevents that.", t.Name, words.Size(largest), limit)
	}
}
