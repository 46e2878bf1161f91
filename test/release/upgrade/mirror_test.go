package upgrade

import (
	"fmt"
	"strings"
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
func startSource(t *testing.T, binary string) *site {
	s := startNode(t, release{binary: binary})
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

// mirrorCommand returns the arguments of a subcommand of gregor mirror.
func (s *site) mirrorCommand(command, args string) []string {
	return append([]string{command, "move"}, s.command(args)...)
}

func (s *site) createMirror(source *site) []string {
	return s.mirrorCommand("create", "--topics mirrored --groups mirrored.* --source "+source.nodes[0].Addr)
}

// TestMirrorBetweenReleases lets an upgraded node mirror a node of the old release. After the
// promotion the old release must serve the copy.
func TestMirrorBetweenReleases(t *testing.T) {
	fromReleases(t, func(t *testing.T, old release) {
		current := kit.Binary(t)
		source, target := startSource(t, old.binary), startNode(t, old)
		kit.CreateTopic(t, target.nodes[0].Addr, "own", 1)
		r := kit.Tool(kit.Context(t), t, "", "mirror", target.createMirror(source)...)
		if r.Code != 1 || !strings.Contains(r.Stderr, "release") {
			t.Fatalf("the old release must be refused as a target: %+v", r)
		}
		target.replace(target.nodes[0], current)
		kit.MustTool(t, "mirror", target.createMirror(source)...)
		source.writeMirrored(10, 15)
		kit.MustTool(t, "mirror", target.mirrorCommand("promote", "--execute")...)
		target.checkMirrored(15)

		target.replace(target.nodes[0], old.binary)
		target.writeMirrored(15, 20)
		target.checkMirrored(20)

		target.replace(target.nodes[0], current)
		target.writeMirrored(20, 25)
		target.checkMirrored(25)
		kit.MustTool(t, "mirror", target.mirrorCommand("delete", "")...)
	})
}

// TestMirrorKeepsOldBrokersOut checks that no release which would accept writes to a mirrored topic
// is in the cluster together with such a topic.
func TestMirrorKeepsOldBrokersOut(t *testing.T) {
	t.Parallel()
	old, current := released[len(released)-1], kit.Binary(t)
	for name, onZooKeeper := range map[string]bool{"controllers": false, "zookeeper": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			source, target := startSource(t, current), startCluster(t, old, onZooKeeper)
			last := target.nodes[2]
			target.replace(target.nodes[0], current)
			target.replace(target.nodes[1], current)
			r := kit.Tool(kit.Context(t), t, "", "mirror", target.createMirror(source)...)
			if r.Code != 1 || !strings.Contains(r.Stderr, "roker 3") {
				t.Fatalf("a cluster with an old node must be refused as a target: %+v", r)
			}
			kit.Must(t, last.Stop())
			r = kit.Tool(kit.Context(t), t, "", "mirror", target.createMirror(source)...)
			if r.Code != 1 || !strings.Contains(r.Stderr, "older release") {
				t.Fatalf("a cluster with an old node that is down must be refused as a target: %+v", r)
			}
			kit.Must(t, last.RestartAs(t, current))
			target.awaitReplicas()
			kit.MustTool(t, "mirror", target.createMirror(source)...)

			kit.Must(t, last.Stop())
			err := last.RestartAs(t, old.binary)
			if err == nil || !strings.Contains(err.Error(), "UNSUPPORTED_VERSION") {
				t.Fatalf("the old release must not join while a topic is mirrored: %v", err)
			}
			kit.MustTool(t, "mirror", target.mirrorCommand("promote", "--execute")...)
			kit.Must(t, last.RestartAs(t, old.binary))
			target.awaitReplicas()
			target.writeMirrored(10, 15)
			target.checkMirrored(15)
		})
	}
}
