package install

import (
	"context"
	"encoding/json"
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"

	"gregor/internal/cli/tool"
)

const unknown = "unknown"

// The linker sets these: see cmd/gregor/build.sh.
var version, commit = unknown, unknown

// source says what the program was built from.
type source struct{ version, commit string }

// orRecorded returns s if the linker has set it. After a plain `go build` it returns what the go command has recorded.
func (s source) orRecorded(info *debug.BuildInfo) source {
	if s.commit != unknown || info == nil {
		return s
	}
	dirty := ""
	for _, setting := range info.Settings {
		switch {
		case setting.Key == "vcs.revision":
			s.commit = setting.Value
		case setting.Key == "vcs.modified" && setting.Value == "true":
			dirty = ".dirty"
		}
	}
	if number, ok := strings.CutPrefix(info.Main.Version, "v"); ok {
		s.version = number
	} else if s.commit != unknown {
		s.version = fmt.Sprintf("0.0.0+g%.7s%s", s.commit, dirty)
	}
	return s
}

// VersionCommand is `gregor version`.
func VersionCommand() tool.Command {
	return tool.Command{Name: "version", Summary: "Print the version of gregor, and the release of Kafka that it supports.", NoArgs: true, Build: buildVersion}
}

func buildVersion(f *tool.Flags) tool.Action {
	f.About = "Prints the version of gregor, its commit, the Go version that built it, and the release of Kafka that it supports."
	f.Output()
	f.Examples = []string{"gregor version", "gregor version --output json"}
	return func(_ context.Context, io tool.IO) error {
		info, _ := debug.ReadBuildInfo() // nil if there is none
		built := source{version, commit}.orRecorded(info)
		platform := runtime.GOOS + "/" + runtime.GOARCH
		if f.JSON() {
			return json.NewEncoder(io.Out).Encode(map[string]string{
				"version": built.version, "commit": built.commit, "go": runtime.Version(), "platform": platform, "kafka": tool.KafkaVersion,
			})
		}
		_, err := fmt.Fprintf(io.Out, "gregor  %s\ncommit  %s\ngo      %s %s\nkafka   %s\n", built.version, built.commit, runtime.Version(), platform, tool.KafkaVersion)
		return err
	}
}
