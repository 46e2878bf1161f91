package e2e

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/test/kit"
)

// batchesOf reads a segment file. It returns the position of each batch, and the file's contents.
func batchesOf(t *testing.T, path string) (at []int64, b []byte) {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for pos := 0; pos+61 <= len(b) && b[pos+16] == 2; pos += 12 + int(binary.BigEndian.Uint32(b[pos+8:])) {
		at = append(at, int64(pos))
	}
	if len(at) < 3 {
		t.Fatalf("%s has %d batches", path, len(at))
	}
	return at, b
}

// flipAt flips a bit of a file.
func flipAt(t *testing.T, path string, at int64) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var b [1]byte
	if _, err := f.ReadAt(b[:], at); err != nil {
		t.Fatal(err)
	}
	b[0] ^= 0x10
	if _, err := f.WriteAt(b[:], at); err != nil {
		t.Fatal(err)
	}
}

// segmentsOf lists all segments of a partition on a node, oldest first.
func segmentsOf(t *testing.T, s *kit.Server, partition string) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(s.Dir, "*", partition, "*.log"))
	if err != nil || len(files) == 0 {
		files, err = filepath.Glob(filepath.Join(s.Dir, partition, "*.log"))
	}
	if err != nil || len(files) < 2 {
		t.Fatalf("%s of %s has segments %v, %v", partition, s.Dir, files, err)
	}
	return files
}

// restart restarts a broker. The returned function returns what the broker has logged since then.
func restart(t *testing.T, s *kit.Server) (log func() string) {
	t.Helper()
	earlier := len(s.Log())
	s.Restart(t)
	return func() string { return s.Log()[earlier:] }
}

// damageDone is a test case. It says whether the broker is killed or stopped cleanly, and where one
// of its segment files is then corrupted.
type damageDone struct {
	name   string
	killed bool
	active bool                        // corrupt the active segment
	place  func(batches []int64) int64 // chooses the file position to corrupt
}

var damages = []damageDone{
	{"closed segment", true, false, func(at []int64) int64 { return at[len(at)/2] + 500 }},
	{"active segment", true, true, func(at []int64) int64 { return at[len(at)/2] + 500 }},
	{"base offset", true, false, func(at []int64) int64 { return at[len(at)/2] + 6 }},
	{"leader epoch", true, false, func(at []int64) int64 { return at[len(at)/2] + 13 }},
	{"end of what was flushed", false, true, func(at []int64) int64 { return at[len(at)-1] + 16 }},
}

// TestDamageAtTheStart flips bits in a stopped broker's segments, at positions that the broker
// reads during startup. The damaged replica must not serve until it has been repaired from another
// replica. It must then rejoin the ISR with all records, and pass `gregor check`.
func TestDamageAtTheStart(t *testing.T) {
	parallelInGate(t)
	c := startCluster(t, "unclean.leader.election.enable=false")
	damageAtTheStart(t, c, damages)
}

func damageAtTheStart(t *testing.T, c *kit.Cluster, damages []damageDone) {
	h := newHeavyTopic(t, c)
	for i, d := range damages {
		h.produce(16) // so that the active segment is not empty
		id := h.leader()
		if i%2 == 1 {
			id = id%3 + 1
		}
		node := c.Node(id)
		if d.killed {
			node.Kill()
		} else if err := node.Stop(); err != nil {
			t.Fatal(err)
		}
		files := segmentsOf(t, node, "t-0")
		path := files[len(files)-2]
		if d.active {
			path = files[len(files)-1]
		}
		at, want := batchesOf(t, path)
		flipAt(t, path, d.place(at))
		h.produce(1)
		log := restart(t, node)
		kit.AwaitText(t, log, "damaged replica repaired")
		h.awaitInSync()
		got, err := os.ReadFile(path)
		if err != nil || len(got) < len(want) || string(got[:len(want)]) != string(want) {
			t.Errorf("%s: the file is not what it was: %v", d.name, err)
		}
		if text := log(); !strings.Contains(text, filepath.Base(path)) || !strings.Contains(text, "offset") {
			t.Errorf("%s: the log does not tell the place", d.name)
		}
	}
	h.check()
	h.checkFiles()
}

// TestDamageAtTheStartOfTheOnlyReplica flips a bit in a partition's only replica while the broker
// is stopped. On every start, the replica must stay offline, and the broker must log where the
// damage is and how it can be repaired. Other partitions must keep working. After the bit is
// restored, all records must be readable.
func TestDamageAtTheStartOfTheOnlyReplica(t *testing.T) {
	if kit.Apache() {
		t.Skip("a broker of ours")
	}
	s := kit.Start(t, kit.Options{Ours: true})
	kit.CreateTopic(t, s.Addr, "t", 1, "segment.bytes", "1048576")
	kit.CreateTopic(t, s.Addr, "other", 1)
	cl := kit.Client(t, s.Addr, kgo.ProducerBatchCompression(kgo.NoCompression()))
	const n = 25
	for i := range n {
		kit.Produce(t, cl, &kgo.Record{Topic: "t", Value: fmt.Appendf(nil, "%d %s", i, strings.Repeat("x", 100_000))})
	}
	if err := s.Stop(); err != nil { // a clean stop moves the recovery point to the log end
		t.Fatal(err)
	}
	files := segmentsOf(t, s, "t-0")
	path := files[len(files)-1]
	at, _ := batchesOf(t, path)
	bad := at[len(at)-1] + 16
	flipAt(t, path, bad)
	for range 2 { // the second start must not mistake the damage for a torn write
		log := restart(t, s)
		kit.Produce(t, cl, &kgo.Record{Topic: "other", Value: []byte("v")})
		if err := s.Stop(); err != nil {
			t.Fatal(err)
		}
		text := log() // complete, because the process has ended
		for _, part := range []string{
			filepath.Base(path), "data flushed before the crash is damaged",
			"offset 24", "topic=t", "partition=0", "until it is repaired from another in-sync replica",
		} {
			if !strings.Contains(text, part) {
				t.Errorf("the log does not say %q", part)
			}
		}
	}
	flipAt(t, path, bad)
	s.Restart(t)
	for i, r := range kit.ReadPartition(t, s.Addr, "t", 0, n) {
		if !strings.HasPrefix(string(r.Value), fmt.Sprintf("%d x", i)) {
			t.Fatalf("record %d is %.20q", i, r.Value)
		}
	}
	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
	if result := kit.Tool(kit.Context(t), t, "", "check", s.Dir); result.Code != 0 {
		t.Errorf("gregor check: %s%s", result.Stdout, result.Stderr)
	}
}
