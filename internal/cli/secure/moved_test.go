package secure

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/cli/clusterdir"
)

func TestOnlyRelocateChangesTheFilesOfNodes(t *testing.T) {
	const paths = "log.dirs=/container/data/node-1\nssl.keystore.location=/container/secure/node-1.pem"
	edited(t, "localhost", paths)
	for _, option := range []string{"--renew", "--add-client=ann", "--add-node=localhost"} {
		succeeds(t, option)
		wantSettings(t, "secure/node-1.properties", paths)
	}
}

func TestAStartUsesTheDataThatBelongsToItsFolder(t *testing.T) {
	for name, c := range map[string]struct{ history, dir, keys, data string }{
		"copied":                   {"format a, cp a b", "b/secure", "b/secure", "b"},
		"copied before the format": {"cp a b", "b/secure", "b/secure", "b"},
		"renamed":                  {"format a, mv a b", "b/secure", "b/secure", "b"},
		"renamed and made anew":    {"format a, mv a b, secure a, format a", "b/secure", "b/secure", "b"},
		"deployed":                 {"format a, cp a/secure etc/secure", "etc/secure", "a/secure", "a"},
		"moved alone":              {"format a, mv a/secure etc", "etc", "etc", "a"},
		"beside other data":        {"format a, format b, mv a/secure b/old", "b/old", "b/old", "a"},
		"beside another cluster":   {"secure b, format b, mv a/secure b/old", "b/old", "b/old", "a"},
	} {
		t.Run(name, func(t *testing.T) {
			root := filepath.ToSlash(t.TempDir()) + "/"
			t.Chdir(root)
			for i, step := range strings.Split("secure a, "+c.history, ", ") {
				switch args := strings.Fields(step); args[0] {
				case "secure":
					succeeds(t, "--dir", args[1]+"/secure", "--data", args[1]+"/data")
				case "format":
					must(t, os.MkdirAll(args[1]+"/data/node-1", 0o755))
					must(t, os.WriteFile(args[1]+"/data/node-1/meta.properties", []byte("cluster.id="+strings.Repeat("c", i)), 0o644))
				case "cp":
					must(t, os.CopyFS(args[2], os.DirFS(args[1])))
				case "mv":
					must(t, os.Rename(args[1], args[2]))
				}
			}
			file := c.dir + "/node-1.properties"
			must(t, clusterdir.Follow(file, []string{"log.dirs=/elsewhere"}, io.Discard))
			wantSettings(t, file, "ssl.keystore.location="+root+"a/secure/node-1.pem")
			var said strings.Builder
			must(t, clusterdir.Follow(file, nil, &said))
			data := root + c.data + "/data/node-1"
			wantSettings(t, file, "ssl.keystore.location="+root+c.keys+"/node-1.pem\nlog.dirs="+data)
			if !strings.Contains(filepath.ToSlash(said.String()), data) {
				t.Errorf("got %q, want the place of the data", said.String())
			}
		})
	}
}
