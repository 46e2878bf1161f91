package e2e

import (
	"archive/zip"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"gregor/test/kit"
)

// A broker must start from a directory in gregor's data format 1. A single node at commit 6450c97
// wrote the test data, which contains:
//   - the topic "orders", with retention.ms=-1 and the records a, b and c
//   - the classic group "billing", which has consumed a and b
func TestDirectoryOfFormat1(t *testing.T) {
	parallelInGate(t)
	archive, err := zip.OpenReader("testdata/format1.zip")
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()
	dir := filepath.Join(t.TempDir(), "data")
	if err := os.CopyFS(dir, archive); err != nil {
		t.Fatal(err)
	}
	s := kit.Start(t, kit.Options{Ours: true, Dir: dir, Extra: []string{"offsets.retention.minutes=100000000"}})
	expect := func(pattern, line string) {
		t.Helper()
		words := strings.Fields(line)
		if out := kit.MustTool(t, words[0],
			append([]string{"--bootstrap-server", s.Addr}, words[1:]...)...); !regexp.MustCompile(pattern).MatchString(out) {
			t.Fatalf("%s prints\n%s\nwant %s", line, out, pattern)
		}
	}
	expect(`group.version.*FinalizedVersionLevel: 0(?s:.*)FinalizedVersionLevel: 4.3-IV0`, "features describe")
	expect(`retention.ms=-1`, "topics --describe --topic orders")
	expect(`billing +orders +0 +2 +3 +1`, "consumer-groups --describe --group billing")

	expect(`share.version was upgraded to 2`,
		"features upgrade --feature metadata.version=33 --feature group.version=1 --feature share.version=2 --feature streams.version=1")
	expect(`^c\n`, "console-consumer --topic orders --group billing --max-messages 1 --consumer-property group.protocol=consumer")
	s.Kill()
	s.Restart(t)
	expect(`billing +Consumer`, "groups --list")
	expect(`Completed`, "configs --alter --group queue --add-config share.auto.offset.reset=earliest")
	expect(`^a\nb\nc\n`, "console-share-consumer --topic orders --group queue --max-messages 3")
}
