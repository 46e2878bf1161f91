package buildinfo

import (
	"regexp"
	"runtime/debug"
	"strings"
	"testing"
)

func TestVersionStartsWithTheNumberInTheFile(t *testing.T) {
	if !regexp.MustCompile(`^\d+\.\d+\.\d+(-[0-9A-Za-z.]+)?\n$`).MatchString(versionFile) {
		t.Errorf("VERSION contains %q, want one line such as 1.2.0 or 1.2.0-rc.1", versionFile)
	}
	if number, _, _ := strings.Cut(Version(), "+"); number+"\n" != versionFile {
		t.Errorf("got version %q, want the number %q", Version(), versionFile)
	}
}

func TestPlainGoBuildKnowsItsVersion(t *testing.T) {
	const commit, pseudoVersion = "1a2b3c4d5e6f", "v0.0.0-20270101000000-1a2b3c4d5e6f"
	info := func(module, version string, settings ...debug.BuildSetting) *debug.BuildInfo {
		return &debug.BuildInfo{Main: debug.Module{Path: module, Version: version}, Settings: settings}
	}
	revision := debug.BuildSetting{Key: "vcs.revision", Value: commit}
	modified := debug.BuildSetting{Key: "vcs.modified", Value: "true"}
	for _, c := range []struct {
		name string
		info *debug.BuildInfo
		want build
	}{
		{"at the tag", info("gregor", "v1.2.0", revision), build{"1.2.0", commit}},
		{"with changes", info("gregor", "v1.2.0+dirty", revision, modified), build{"1.2.0+g1a2b3c4.dirty", commit}},
		{"at another tag", info("gregor", "v1.9.9", revision), build{"1.2.0+g1a2b3c4", commit}},
		{"without tags", info("gregor", pseudoVersion, revision), build{"1.2.0+g1a2b3c4", commit}},
		{"without git", info("gregor", "(devel)"), build{"1.2.0", "unknown"}},
		{"in another program", info("example.org/app", "v1.9.9", revision, modified), build{"1.2.0", "unknown"}},
		{"without build information", nil, build{"1.2.0", "unknown"}},
	} {
		if got := recorded("1.2.0", c.info); got != c.want {
			t.Errorf("%s: got %+v, want %+v", c.name, got, c.want)
		}
	}
}
