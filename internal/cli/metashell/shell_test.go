package metashell

import (
	"bytes"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/internal/cli/tooltest"
	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/record"
)

// testdata/apache is a metadata log written by Apache Kafka 4.4.0. apache-tree.txt is the output of
// `tree /image` in Kafka's metadata shell for the log segment.
const (
	apacheDir    = "testdata/apache"
	firstSegment = "00000000000000000000.log"
	snapshot     = "00000000000000000022-0000000001.checkpoint"
	laterSegment = "00000000000000000022.log"
)

func read(t testing.TB, path ...string) string {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(path...))
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

// splitAtSnapshot splits the bytes of a log segment in two, at the snapshot's end offset.
func splitAtSnapshot(t *testing.T, log string) (before, after string) {
	s := record.NewScanner(strings.NewReader(log), len(log))
	defer s.Close()
	pos, found, err := s.Find(0, int64(len(log)), func(b record.Batch) bool { return b.BaseOffset() == 22 })
	if !found {
		t.Fatal("no batch begins at the snapshot's offset:", err)
	}
	return log[:pos], log[pos:]
}

func TestFilesGiveKafkasTreeOrAnErrorAndStayUnchanged(t *testing.T) {
	log, saved := read(t, apacheDir, firstSegment), read(t, apacheDir, snapshot)
	before, after := splitAtSnapshot(t, log)
	type files = map[string]string
	for name, c := range map[string]struct {
		files  files
		path   string
		code   int
		stderr string
	}{
		"segment":                {files{firstSegment: log}, firstSegment, 0, ""},
		"two segments":           {files{firstSegment: before, laterSegment: after}, "", 0, ""},
		"snapshot in a segment":  {files{firstSegment: log, snapshot: saved}, "", 0, ""},
		"segment after snapshot": {files{laterSegment: after, snapshot: saved}, laterSegment, 0, ""},
		"unfinished snapshot":    {files{firstSegment: log, snapshot + ".part": saved[:200]}, "", 0, ""},
		"torn write":             {files{firstSegment: log + after[:30]}, "", 0, "The last 30 bytes"},
		"gap":                    {files{laterSegment: after}, laterSegment, 1, "from offset 0 to 21 are missing"},
		"damage":                 {files{firstSegment: strings.Replace(log, "orders", "ORDERS", 1)}, "", 1, "at byte"},
		"short snapshot":         {files{snapshot: saved[:len(saved)-10]}, snapshot, 1, "incomplete"},
		"empty snapshot":         {files{snapshot: "", laterSegment: after}, "", 1, "incomplete"},
		"other file":             {files{"notes": "text"}, "notes", 1, "has no metadata"},
		"no file":                {files{}, "absent", 1, "absent"},
	} {
		dir := tooltest.WriteFiles(t, c.files)
		code, got, stderr := tooltest.Run(t, Command(), "", "-s", filepath.Join(dir, c.path), "tree", "/image")
		if code != c.code || !strings.Contains(stderr, c.stderr) {
			t.Errorf("%s: got exit code %d and %q, want %d and %q", name, code, stderr, c.code, c.stderr)
		}
		if want := read(t, "testdata/apache-tree.txt"); code == 0 && got != want {
			t.Errorf("%s: got\n%s\nwant\n%s", name, got, want)
		}
		left := files{}
		listed, err := os.ReadDir(dir)
		for _, entry := range listed {
			left[entry.Name()] = read(t, dir, entry.Name())
		}
		if err != nil || !maps.Equal(left, c.files) {
			t.Errorf("%s: the files have changed (%v)", name, err)
		}
	}
}

func TestOnlyEndedTransactionsCount(t *testing.T) {
	topic := func(name string) metadata.Record {
		return &metadata.TopicRecord{Name: name, TopicID: ident.NewUUID()}
	}
	begin := &metadata.BeginTransactionRecord{}
	r := newReplay(io.Discard)
	for _, rec := range []metadata.Record{
		begin, topic("aborted"), &metadata.AbortTransactionRecord{},
		begin, topic("ended"), &metadata.EndTransactionRecord{},
		begin, topic("open"),
	} {
		if err := r.readValue(metadata.Versioned{Record: rec}.Append(nil), position{}); err != nil {
			t.Fatal(err)
		}
	}
	s := &shell{root: rootNode(r.state())}
	if got := s.namesIn("image/topics/byName"); !slices.Equal(got, []string{"ended/"}) {
		t.Errorf("got the topics %v, want only ended", got)
	}
}

func TestDialogueAnswersEachCommand(t *testing.T) {
	var input string
	want := "Loading...\nStarting...\n[ Kafka Metadata Shell ]\n"
	for _, step := range [][2]string{
		{"ls", "image\nlocal\n"},
		{"cd image/topics/byId/../byN*", ""},
		{"pwd", "/image/topics/byName\n"},
		{"cat {late,ord?rs}/name late '{a b'", "late\norders\ncat: late: Is a directory\ncat: {a b: No such file or directory.\n"},
		{"ls late late/id", "id\n\nlate:\n0\nid\nname\n"},
		{"find late", "late\nlate/0\nlate/id\nlate/name\n"},
		{`cat '/image/clientQuotas/clientId(app)_user(a\(b\))/*'`, "2.0E7\n"},
		{"cd late/id", "cd: late/id: not a directory.\n"},
		{"", ""},
		{"cat", "too few arguments\n"},
		{"history 2", "    8  cat\n    9  history 2\n"},
		{"exit\nls", ""},
	} {
		input += step[0] + "\n"
		want += prompt + step[1]
	}
	if code, got, stderr := tooltest.Run(t, Command(), input, "--snapshot", apacheDir); code != 0 || got != want {
		t.Errorf("got exit code %d and\n%s%s\nwant\n%s", code, got, stderr, want)
	}
}

func TestTabCompletesAsFarAsNamesAgree(t *testing.T) {
	s := &shell{root: rootNode(newReplay(io.Discard).state()), interactive: true}
	for line, want := range map[string]string{
		"hi": "history", "ls im": "ls image/", "ls /image/topics/": "ls /image/topics/by", "cat x": "cat x",
	} {
		if got := s.complete(line); got != want {
			t.Errorf("%q: got %q, want %q", line, got, want)
		}
	}
}

func TestColumnsFitTheWidth(t *testing.T) {
	got := inColumns([]string{"a", "bbbb", "cc", "d", "e"}, 13)
	if want := []string{"a     cc  e", "bbbb  d"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func FuzzReplay(f *testing.F) {
	f.Add([]byte(read(f, apacheDir, firstSegment)))
	f.Add([]byte(read(f, apacheDir, snapshot)))
	f.Fuzz(func(t *testing.T, data []byte) {
		size := int64(len(data))
		unread, _ := newReplay(io.Discard).readBatches(t.Context(), bytes.NewReader(data), size)
		if unread < 0 || unread > size {
			t.Errorf("%d of %d bytes are unread", unread, size)
		}
	})
}
