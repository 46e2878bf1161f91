package install

import (
	"context"
	"encoding/json"
	"fmt"
	"runtime"

	"gregor/internal/base/buildinfo"
	"gregor/internal/cli/tool"
)

// VersionCommand returns the command `gregor version`.
func VersionCommand() tool.Command {
	return tool.Command{
		Name:    "version",
		Summary: "Print the version of gregor, and the release of Kafka that it supports.",
		NoArgs:  true,
		Build:   buildVersion,
	}
}

func buildVersion(f *tool.Flags) tool.Action {
	f.About = "Prints the version of gregor, its commit, the Go version that built it, and the release of Kafka that it supports."
	f.Output()
	f.Examples = []string{"gregor version", "gregor version --output json"}
	return func(_ context.Context, io tool.IO) error {
		version, commit := buildinfo.Version(), buildinfo.Commit()
		platform := runtime.GOOS + "/" + runtime.GOARCH
		if f.JSON() {
			return json.NewEncoder(io.Out).Encode(map[string]string{
				"version": version, "commit": commit, "go": runtime.Version(), "platform": platform, "kafka": tool.KafkaVersion,
			})
		}
		_, err := fmt.Fprintf(io.Out, "gregor  %s\ncommit  %s\ngo      %s %s\nkafka   %s\n",
			version, commit, runtime.Version(), platform, tool.KafkaVersion)
		return err
	}
}
