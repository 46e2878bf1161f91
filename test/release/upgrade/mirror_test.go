package upgrade

import (
	"fmt"
	"testing"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	mirroredTopic = "mirrored"
	mirroredGroup = "mirrored-group"
)

// startSource starts a node that has ten records, and a group that has read four of them.
func startSource(t *testing.T, old release, extra ...string) *site {
	s := startNode(t, old, extra...)
	kit.CreateTopic(t, s.nodes[0].Addr, mirroredTopic, 1)
	s.writeMirrored(0, 10)
	var offsets kadm.Offsets
	offsets.AddOffset(mirroredTopic, 0, 4, 0)
	kit.Retry(t, func() error {
		return kadm.NewClient(s.connect()).CommitAllOffsets(kit.Context(t), mirroredGroup, offsets)
	})
	return s
}

// writeMirrored writes records that must get the offsets from..to-1.
func (s *site) writeMirrored(from, to int64) {
	s.t.Helper()
	producer := s.connect()
	for offset := from; offset < to; offset++ {
		r := &kgo.Record{Topic: mirroredTopic, Value: fmt.Append(nil, offset)}
		kit.Produce(s.t, producer, r)
		if r.Offset != offset {
			s.t.Fatalf("a record has the offset %d, want %d", r.Offset, offset)
		}
	}
}

// checkMirrored checks the records below end, and the offset of the group.
func (s *site) checkMirrored(end int) {
	s.t.Helper()
	records := kit.ReadPartition(s.t, s.nodes[0].Addr, mirroredTopic, 0, -1)
	for i, r := range records {
		if r.Offset != int64(i) || string(r.Value) != fmt.Sprint(i) {
			s.t.Fatalf("record %d is %s", i, kit.ShowRecord(r))
		}
	}
	offsets, err := kadm.NewClient(s.connect()).FetchOffsets(kit.Context(s.t), mirroredGroup)
	if got, _ := offsets.Lookup(mirroredTopic, 0); got.At != 4 || len(records) != end {
		s.t.Fatalf("there are %d records and the commit %+v (%v), want %d records and the offset 4", len(records), got, err, end)
	}
}

// TestMirrorOfAReleaseGoesOn upgrades a node while it mirrors a topic, rolls it back, and upgrades
// it again. Each version must continue the copy.
func TestMirrorOfAReleaseGoesOn(t *testing.T) {
	fromSomeReleases(t, isLatest, func(t *testing.T, old release) {
		source, target := startSource(t, old), startNode(t, old)
		target.oldTool("mirror create move", "--topics mirrored --groups mirrored.* --source "+source.nodes[0].Addr)
		end := int64(10)
		target.awaitEnd(mirroredTopic, end)
		for _, binary := range []string{kit.Binary(t), old.binary, kit.Binary(t)} {
			target.replace(target.nodes[0], binary)
			source.writeMirrored(end, end+5)
			end += 5
			target.awaitEnd(mirroredTopic, end)
		}
		kit.MustTool(t, "mirror", append([]string{"promote", "move"}, target.command("--execute")...)...)
		target.writeMirrored(end, end+5)
		target.checkMirrored(int(end + 5))
	})
}
