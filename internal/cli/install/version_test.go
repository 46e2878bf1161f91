package install

import (
	"runtime/debug"
	"testing"
)

// The version and the commit come from the linker, else from what the go command has recorded, else they are unknown.
func TestSource(t *testing.T) {
	recorded := func(version string, settings ...debug.BuildSetting) *debug.BuildInfo {
		return &debug.BuildInfo{Main: debug.Module{Version: version}, Settings: settings}
	}
	revision := debug.BuildSetting{Key: "vcs.revision", Value: "1a2b3c4d5e6f"}
	modified := debug.BuildSetting{Key: "vcs.modified", Value: "true"}
	notLinked := source{unknown, unknown}
	for _, c := range []struct {
		name         string
		info         *debug.BuildInfo
		linked, want source
	}{
		{"build.sh", recorded("v9.9.9", revision), source{"1.2.0", "abc"}, source{"1.2.0", "abc"}},
		{"go build at a tag", recorded("v1.2.0", revision), notLinked, source{"1.2.0", "1a2b3c4d5e6f"}},
		{"go build with changes", recorded("v1.2.0+dirty", revision, modified), notLinked, source{"1.2.0+dirty", "1a2b3c4d5e6f"}},
		{"go build without a version", recorded("(devel)", revision), notLinked, source{"0.0.0+g1a2b3c4", "1a2b3c4d5e6f"}},
		{"the same with changes", recorded("(devel)", revision, modified), notLinked, source{"0.0.0+g1a2b3c4.dirty", "1a2b3c4d5e6f"}},
		{"go build without git", recorded("(devel)"), notLinked, notLinked},
		{"no build information", nil, notLinked, notLinked},
	} {
		if got := c.linked.orRecorded(c.info); got != c.want {
			t.Errorf("%s: got %+v, want %+v", c.name, got, c.want)
		}
	}
}
