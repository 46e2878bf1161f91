package pages

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"sort"
	"strings"

	"gregor/internal/admin/console/cluster"
	"gregor/internal/admin/console/view"
	"gregor/internal/protocol/record"
	"gregor/internal/protocol/request"
)

const (
	tailedPartitions = 50   // tailedPartitions limits the partitions read per update.
	searchedRecords  = 1000 // searchedRecords limits the records searched per partition and update.
)

// tail holds the newest matching records of a topic across live updates.
type tail struct {
	topicID [16]byte
	read    map[int32]int64 // the next offset of each partition
	turn    int             // turn is the partition to read first, for round-robin fairness.
	newest  []tailed
	failure string // failure describes the first record that could not be decoded.
}

type tailed struct {
	timestamp, offset int64
	row               view.Row
}

// step reads the records that have arrived since the previous call. If there are too many, it reads
// only the newest.
func (t *tail) step(ctx context.Context, r *Request, partitions []*cluster.Partition, wanted *search) view.Section {
	if id := partitions[0].Topic.ID; t.read == nil || id != t.topicID {
		*t = tail{topicID: id, read: map[int32]int64{}}
	}
	section := view.Section{Live: "records", Note: "The newest records, as they arrive.", Table: recordTable()}
	back := int64(shownRecords)
	if !wanted.empty() {
		back = searchedRecords
		section.Note = fmt.Sprintf(
			"Matches among the last %d records of each partition, as they arrive. To search all, choose From: oldest.", back)
	}
	var due []*cluster.Partition
	for i := 0; i < len(partitions) && len(due) < tailedPartitions; i++ {
		if p := partitions[(t.turn+i)%len(partitions)]; p.End < 0 {
			warnUnreachable(&section, p)
		} else if p.End > t.read[p.Partition] {
			due = append(due, p)
		}
	}
	starts, scan := r.Kafka.Offsets(ctx, r.state, due, request.Earliest), r.Kafka.NewScan()
	for _, p := range due {
		if scan.Spent() {
			break
		}
		next, err := scan.Read(ctx, p, max(t.read[p.Partition], starts.Of(p), p.End-back),
			p.End, func(_ record.Batch, rec record.Record) bool {
				if row := wanted.find(scan, p, rec); row != nil {
					t.add(rec, row)
				}
				return true
			})
		t.read[p.Partition], t.turn = next, int(p.Partition)+1
		section.Problem = cmp.Or(problem(err), section.Problem)
	}
	t.failure = cmp.Or(t.failure, wanted.failure)
	section.Problem = strings.TrimSpace(section.Problem + " " + t.failure)
	if wanted.decoder.GaveUp() {
		t.read = nil // Start over next time, when the registry may be available again.
	}
	for _, n := range t.newest {
		section.Table.Rows = append(section.Table.Rows, n.row)
	}
	if r.Live && len(due) < tailedPartitions {
		// Records that arrive later must appear above the current rows, whatever their timestamps.
		// So give the current rows the lowest possible timestamp.
		for i := range t.newest {
			t.newest[i].timestamp = math.MinInt64
		}
	}
	return section
}

func (t *tail) add(r record.Record, row view.Row) {
	i := sort.Search(len(t.newest), func(i int) bool {
		return cmp.Or(cmp.Compare(t.newest[i].timestamp, r.Timestamp), cmp.Compare(t.newest[i].offset, r.Offset)) < 0
	})
	if i < shownRecords {
		t.newest = first(slices.Insert(t.newest, i, tailed{r.Timestamp, r.Offset, row}), shownRecords)
	}
}
