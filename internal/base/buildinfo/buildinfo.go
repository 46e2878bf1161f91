// Package buildinfo reports the version of gregor and the commit that it was built from.
//
// The file VERSION in this directory is the only source of the release number. It is embedded, so
// every build knows the number, including a build without git and a program that imports gregor.
// docs/start/install.md lists the suffixes that identify a build between two releases.
package buildinfo

import (
	_ "embed"
	"fmt"
	"runtime/debug"
	"strings"
	"sync"
)

//go:embed VERSION
var versionFile string

// cmd/gregor/build.sh sets these variables through the linker. They are empty in other builds.
var linkedVersion, linkedCommit string

// Version returns the version of gregor, such as 1.2.0 or 1.2.0+2500.g1a2b3c4.
func Version() string { return current().version }

// Commit returns the full hash of the commit that gregor was built from, or "unknown".
func Commit() string { return current().commit }

type build struct{ version, commit string }

var current = sync.OnceValue(func() build {
	if linkedVersion != "" {
		return build{linkedVersion, linkedCommit}
	}
	info, _ := debug.ReadBuildInfo()
	return recorded(strings.TrimSpace(versionFile), info)
})

// recorded returns the version and commit of this binary. It combines the release number with the
// Git information that `go build` has embedded, giving for example 1.2.0+g1a2b3c4.dirty. The info
// argument may be nil.
func recorded(number string, info *debug.BuildInfo) build {
	// Ignore info if gregor is imported as a library. It then describes the Git repository of the
	// importing program.
	settings := map[string]string{}
	if info != nil && info.Main.Path == "gregor" {
		for _, s := range info.Settings {
			settings[s.Key] = s.Value
		}
	}
	switch commit := settings["vcs.revision"]; {
	case commit == "":
		return build{number, "unknown"}
	case settings["vcs.modified"] == "true":
		return build{fmt.Sprintf("%s+g%.7s.dirty", number, commit), commit}
	case info.Main.Version == "v"+number:
		return build{number, commit}
	default:
		return build{fmt.Sprintf("%s+g%.7s", number, commit), commit}
	}
}
