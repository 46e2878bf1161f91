package secure

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/cli/clusterdir"
	"gregor/test/kit"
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
	// The keys and data fields are the expected locations of the keys and the data after the start.
	// The outcome field is a substring of the expected output.
	const corrected, warned, refused = "Corrected", "Warning", "refused"
	for name, c := range map[string]struct{ history, dir, keys, data, outcome string }{
		"copied":                     {"format a, cp a b, write a 1", "b/secure", "b/secure", "b", corrected},
		"copied before the format":   {"cp a b", "b/secure", "b/secure", "b", corrected},
		"renamed":                    {"format a, mv a b", "b/secure", "b/secure", "b", corrected},
		"renamed and made anew":      {"format a, mv a b, secure a, format a", "b/secure", "b/secure", "b", corrected},
		"copied alone":               {"format a, cp a/secure etc/secure", "etc/secure", "a/secure", "a", refused},
		"moved alone":                {"format a, mv a/secure etc", "etc", "etc", "a", corrected},
		"beside other data":          {"format a, format b, mv a/secure b/old", "b/old", "b/old", "a", corrected},
		"beside another cluster":     {"secure b, format b, mv a/secure b/old", "b/old", "b/old", "a", corrected},
		"old and copied":             {"old, format a, write a 1, cp a b", "b/secure", "b/secure", "b", corrected},
		"old and copied and grown":   {"old, format a, cp a b, write a 1", "b/secure", "a/secure", "a", warned},
		"old and copied and changed": {"old, format a, write a 1, cp a b, write a 2", "b/secure", "a/secure", "a", warned},
		"old and copied alone":       {"old, format a, cp a/secure etc/secure", "etc/secure", "a/secure", "a", warned},
		"old and renamed":            {"old, format a, mv a b", "b/secure", "b/secure", "b", corrected},
	} {
		t.Run(name, func(t *testing.T) {
			root := filepath.ToSlash(t.TempDir()) + "/"
			t.Chdir(root)
			for i, step := range strings.Split("secure a, "+c.history, ", ") {
				switch args := strings.Fields(step); args[0] {
				case "secure":
					succeeds(t, "--dir", args[1]+"/secure", "--data", args[1]+"/data")
				case "format":
					kit.Must(t, os.MkdirAll(args[1]+"/data/node-1", 0o755))
					kit.Must(t, os.WriteFile(args[1]+"/data/node-1/meta.properties", []byte("cluster.id="+strings.Repeat("c", i)), 0o644))
				case "old":
					c, err := Open(root + "a/secure")
					kit.Must(t, err)
					c.Nodes[0].RemoveComment(clusterdir.FollowsComment)
					kit.Must(t, c.Save())
				case "write":
					kit.Must(t, os.WriteFile(args[1]+"/data/node-1/records", []byte(args[2]), 0o644))
				case "cp":
					kit.Must(t, os.CopyFS(args[2], os.DirFS(args[1])))
				case "mv":
					kit.Must(t, os.Rename(args[1], args[2]))
				}
			}
			file := c.dir + "/node-1.properties"
			kit.Must(t, clusterdir.Follow(file, []string{"log.dirs=/elsewhere"}, io.Discard))
			wantSettings(t, file, "ssl.keystore.location="+root+"a/secure/node-1.pem")
			var said strings.Builder
			if err := clusterdir.Follow(file, nil, &said); err != nil {
				said.WriteString(refused + ": " + err.Error())
			}
			data := root + c.data + "/data/node-1"
			wantSettings(t, file, "ssl.keystore.location="+root+c.keys+"/node-1.pem\nlog.dirs="+data)
			if !strings.Contains(filepath.ToSlash(said.String()), data) || !strings.HasPrefix(said.String(), c.outcome) {
				t.Errorf("got %q, want %s, and the place of the data", said.String(), c.outcome)
			}
			succeeds(t, "--relocate", "--dir", c.dir)
			kit.Must(t, clusterdir.Follow(file, nil, io.Discard))
		})
	}
}
