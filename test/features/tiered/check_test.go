package tiered

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gregor/internal/protocol/ident"
	"gregor/internal/tiered/check"
	"gregor/test/kit"
)

// objectOf returns the path of the remote segment file with the given base offset and suffix. The
// remote store must be a local directory.
func objectOf(t *testing.T, p *topic, offset int, suffix string) string {
	t.Helper()
	for _, path := range p.c.store.keys(t, p.name) {
		if strings.HasPrefix(filepath.Base(path), fmt.Sprintf("%020d", offset)) && strings.HasSuffix(path, suffix) {
			return path
		}
	}
	t.Fatalf("the store has no %s of %s at offset %d", suffix, p.name, offset)
	return ""
}

func putObject(t *testing.T, path string, age time.Duration) string {
	t.Helper()
	kit.Must(t, os.MkdirAll(filepath.Dir(path), 0o755))
	kit.Must(t, os.WriteFile(path, []byte("left over"), 0o644))
	kit.Must(t, os.Chtimes(path, time.Time{}, time.Now().Add(-age)))
	return path
}

func wantFiles(t *testing.T, exist bool, paths ...string) {
	t.Helper()
	for _, path := range paths {
		if _, err := os.Stat(path); (err == nil) != exist {
			t.Errorf("%s: %v, want it to exist: %v", path, err, exist)
		}
	}
}

func TestCheck(t *testing.T) {
	onlyOurs(t)
	c := startSingle(t, store{dir: t.TempDir()})
	p := c.newTopic(t, "checked", onlyFirst)
	p.offload()
	c.tiered(t, 0, "check --verify", "4 segments read and found intact", "Missing segments: 0. Damaged: 0. Gaps: 0. Orphans: 0.")
	c.tiered(t, 0, "claim", "This cluster owns the prefix.")
	c.tiered(t, 1, "check --topic checkd", "has a topic checkd")
	c.tiered(t, 1, "check --execute", "needs --delete-orphans")

	folder := filepath.Dir(objectOf(t, p, 0, ".log"))
	name := func() string { return fmt.Sprintf("%020d-%s.log", 7, ident.NewUUID()) }
	oldOrphan := putObject(t, filepath.Join(folder, name()), 2*time.Hour)
	youngOrphan := putObject(t, filepath.Join(folder, name()), time.Minute)
	ofUnknownTopic := putObject(t, filepath.Join(c.store.dir, "gone-"+ident.NewUUID().String(), "0", name()), 2*time.Hour)
	noSegment := putObject(t, filepath.Join(c.store.dir, "notes.txt"), 2*time.Hour)

	c.tiered(t, 0, "check --delete-orphans", filepath.Base(oldOrphan), "Orphans: 3.", "--execute deletes 1 orphan", "notes.txt")
	c.tiered(t, 1, "check --delete-orphans --execute --exclude checkd", `the exclusion "checkd" matches no topic`)
	wantFiles(t, true, oldOrphan)
	c.tiered(t, 0, "check --delete-orphans --execute", "Deleted 1 orphan")
	wantFiles(t, false, oldOrphan)
	wantFiles(t, true, youngOrphan, ofUnknownTopic)
	c.tiered(t, 0, "check --delete-orphans --execute --unknown-topics", "Deleted 1 orphan")
	wantFiles(t, false, ofUnknownTopic)
	wantFiles(t, true, youngOrphan, noSegment)
	p.wantRecordsFrom(0)

	damaged := objectOf(t, p, 0, ".log")
	content, err := os.ReadFile(damaged)
	kit.Must(t, err)
	content[len(content)/2]++
	kit.Must(t, os.WriteFile(damaged, content, 0o644))
	missing := objectOf(t, p, perSegment, ".indexes")
	kit.Must(t, os.Remove(missing))
	c.tiered(t, 1, "check", "missing  checked-0, offsets 14 to 27", filepath.Base(missing), "Damaged: 0.")
	var report check.Report
	kit.Must(t, json.Unmarshal([]byte(c.tiered(t, 1, "check --verify --output json --url "+c.store.dir)), &report))
	if len(report.Missing) != 1 || len(report.Damaged) != 1 || report.Damaged[0].Last != perSegment-1 || report.Verified != 2 {
		t.Errorf("the report is %+v, want the first segment damaged, the second missing, and two intact", report)
	}
}

// gregor tiered check prefers the AWS keys in its environment to the credentials file in the
// broker's configuration. The tool may run on another machine, which lacks that file.
func TestTheKeysOfTheEnvironmentComeBeforeTheBrokersFile(t *testing.T) {
	onlyOurs(t)
	var signed atomic.Bool
	s3 := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.Header.Get("Authorization"), "Credential=operator/") {
			signed.Store(true)
		}
		http.Error(w, "<Error><Code>NoSuchBucket</Code></Error>", http.StatusNotFound)
	}))
	t.Cleanup(s3.Close)
	c := &cluster{}
	c.add(t, 1, kit.Options{Extra: []string{
		"remote.log.storage.url=s3://bucket?endpoint=" + s3.URL,
		"rsm.config.storage.aws.credentials.file=" + filepath.Join(t.TempDir(), "absent"),
	}})
	tool := exec.CommandContext(kit.Context(t), kit.Binary(t), "tiered", "check", "--bootstrap-server", c.seed())
	tool.Env = []string{"AWS_ACCESS_KEY_ID=operator", "AWS_SECRET_ACCESS_KEY=secret", "AWS_EC2_METADATA_DISABLED=true"}
	output, _ := tool.CombinedOutput()
	if !signed.Load() || !strings.Contains(string(output), "the bucket does not exist") {
		t.Errorf("the tool has not asked the store with its own key:\n%s", output)
	}
}
