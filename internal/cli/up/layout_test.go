package up

import (
	"bytes"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"gregor/internal/cli/clusterdir"
	"gregor/internal/cli/secure"
	"gregor/internal/cli/tool"
	"gregor/internal/config"
	"gregor/test/kit"
)

// tryPrepare parses the arguments of `gregor up` and prepares the data directory, but starts no
// brokers.
func tryPrepare(t *testing.T, dir string, args ...string) (*layout, error) {
	s := &start{options: newOptions(), io: tool.IO{Out: io.Discard, Err: io.Discard}}
	kit.Must(t, s.parse(append(args, "--port", "0", "--data", dir)))
	l, err := s.layOut()
	if err != nil {
		return nil, err
	}
	return l, s.prepare(t.Context(), l)
}

func prepared(t *testing.T, dir string, args ...string) *layout {
	t.Helper()
	l, err := tryPrepare(t, dir, args...)
	kit.Must(t, err)
	return l
}

func filesIn(t *testing.T, dir string) map[string]string {
	files := map[string]string{}
	kit.Must(t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		text, _ := os.ReadFile(path)
		files[path] = string(text)
		return err
	}))
	return files
}

func valuesOf(t *testing.T, n *clusterdir.Node) *config.Values {
	t.Helper()
	props, ofPaths, err := config.ReadServerProperties(n.File, nil)
	kit.Must(t, err)
	v, warnings, err := config.ParseBroker(props)
	if err != nil || len(ofPaths)+len(warnings) > 0 {
		t.Fatal(err, ofPaths, warnings)
	}
	return v
}

func TestACopiedOrRenamedClusterUsesOnlyItsOwnFiles(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("no file has such a name")
	}
	for _, mode := range [][]string{{"--tiered", "--brokers=2"}, {"--tiered", "--secure"}} {
		root := t.TempDir()
		dir := filepath.Join(root, "data")
		l := prepared(t, dir, mode...)
		l.Nodes[0].Set("audit.log.file", dir+"/audit.log")
		kit.Must(t, l.Save())
		for i, name := range []string{"data copy", kit.OddName, "a,b", "data/below", "last"} {
			from, before := dir, filesIn(t, dir)
			dir = filepath.Join(root, name)
			isCopy := i%2 == 0
			if isCopy {
				kit.Must(t, os.CopyFS(dir, os.DirFS(from)))
			} else {
				kit.Must(t, os.Rename(from, dir))
			}
			n := prepared(t, dir, mode...).Nodes[0]
			v := valuesOf(t, n)
			store, _ := config.PathOfURL(v.String(config.StoreURLKey))
			got := append(v.LogDirs(), store, v.String("audit.log.file"))
			want := []string{dir + "/" + n.Name, dir + "-tiered", dir + "/audit.log"}
			if l.secured != nil {
				got = append(got, v.String(clusterdir.KeyStoreKey))
				want = append(want, dir+"/secure/node-1.pem")
			}
			if !slices.Equal(got, want) {
				t.Errorf("%s: got %q, want %q", mode, got, want)
			}
			if isCopy && !maps.Equal(before, filesIn(t, from)) {
				t.Errorf("%s: the start of %q has changed the original", mode, name)
			}
		}
	}
}

func TestACopyThatSharesDataWithItsOriginalIsRefused(t *testing.T) {
	dir, copied := t.TempDir(), t.TempDir()
	l := prepared(t, dir, "--secure")
	l.Nodes[0].Set("log.dirs", config.JoinDirs(t.TempDir()))
	kit.Must(t, l.Save())
	kit.Must(t, os.CopyFS(copied, os.DirFS(dir)))
	if _, err := tryPrepare(t, copied); err == nil || !strings.Contains(err.Error(), "the original's data") {
		t.Fatalf("got %v, want a refusal", err)
	}
	c, err := secure.Open(filepath.Join(copied, secureDir))
	kit.Must(t, err)
	c.Nodes[0].Set("log.dirs", config.JoinDirs(t.TempDir()))
	kit.Must(t, c.Save())
	prepared(t, copied)
}

func TestTheOperatorsSettingsStayAndReachANewBroker(t *testing.T) {
	dir := t.TempDir()
	l := prepared(t, dir, "--brokers=2", "--tiered")
	for _, n := range l.Nodes {
		n.Append("A year.", "log.retention.hours=8760", "log.retention.check.interval.ms=7")
	}
	kit.Must(t, l.Save())
	prepared(t, dir, "--brokers=2", "--tiered")
	lines := bytes.Count(prepared(t, dir, "--brokers=3").Nodes[0].Text(), []byte("\n"))
	l = prepared(t, dir, "--brokers=3")
	for _, n := range l.Nodes {
		v := valuesOf(t, n)
		if v.Int("log.retention.hours") != 8760 || v.Int64("log.retention.check.interval.ms") != 7 ||
			v.Int("default.replication.factor") != 3 || v.HasTiering() {
			t.Errorf("want the operator's settings, three replicas and no store in:\n%s", n.Text())
		}
	}
	if got := bytes.Count(l.Nodes[0].Text(), []byte("\n")); got != lines {
		t.Errorf("a start has made %d lines of %d", got, lines)
	}
}

func TestDataThatWasSplitAtACommaStaysInUse(t *testing.T) {
	root := t.TempDir()
	t.Chdir(root)
	s := &start{dir: filepath.Join(root, "data, old"), io: tool.IO{Err: io.Discard}}
	for i, part := range []string{"data", "old"} {
		kit.Must(t, os.Mkdir(part, 0o755))
		kit.Must(t, os.WriteFile(filepath.Join(part, "meta.properties"), nil, 0o644))
		if got := config.SplitDirs(s.logDirs()); len(got) != i+1 {
			t.Errorf("with data in %d of the parts, the directories are %q", i+1, got)
		}
	}
}

func TestOverridesAreInTheFilesForOneStart(t *testing.T) {
	for _, kind := range []string{"--brokers=2", "--secure"} {
		dir := t.TempDir()
		check := func(want string, args ...string) {
			for _, n := range prepared(t, dir, append(args, kind)...).Nodes {
				props, err := config.ReadProperties(n.File)
				if got := props["broker.rack"] + "," + props["min.insync.replicas"]; err != nil || got != want {
					t.Errorf("%s %q: %s has %q (%v), want %q", kind, args, n.File, got, err, want)
				}
			}
		}
		check("a\nb=c,7", "--override", "broker.rack=a\nb=c", "--override", "min.insync.replicas=7")
		check(",1")
	}
}
