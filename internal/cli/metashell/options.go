package metashell

import (
	"bufio"
	"cmp"
	"context"
	"fmt"

	"gregor/internal/cli/tool"
)

// Command returns the command kafka-metadata-shell.
func Command() tool.Command {
	return tool.Command{
		Name: "metadata-shell", Script: "kafka-metadata-shell", Summary: "Browse a snapshot or the log of the cluster's metadata.",
		Build: build,
	}
}

func build(f *tool.Flags) tool.Action {
	f.About = "Shows the metadata in a node's files as a tree, and changes nothing. It runs the command after the options, or else\n" +
		"reads commands from standard input; there, help lists more commands. The output includes stored passwords and SCRAM\n" +
		"credentials."
	f.Examples = []string{
		"kafka-metadata-shell.sh --snapshot data/__cluster_metadata-0 ls /image/topics/byName",
		"kafka-metadata-shell.sh --snapshot data/__cluster_metadata-0/00000000000000000000.log",
	}
	f.LastWins()
	f.Arguments = "[{cat | find | ls | tree} PATH...]"
	for _, c := range commands() {
		if c.onCommandLine {
			f.Subcommand(c.name, c.summary)
		}
	}
	path := f.String("snapshot", "path",
		"A snapshot (.checkpoint), a segment of the metadata log (.log), or their directory for the newest state. "+
			"A broker on ZooKeeper has the snapshot "+zookeeperCopy+" in its log directory.").Required()
	f.Alias(path, "s")
	return func(ctx context.Context, io tool.IO) error {
		s := &shell{out: bufio.NewWriter(io.Out), interactive: len(f.Rest) == 0}
		if s.interactive {
			fmt.Fprintln(io.Out, "Loading...")
		}
		loaded, err := load(ctx, path.Value(), io.Err)
		if err != nil {
			return err
		}
		s.root = rootNode(loaded)
		if s.interactive {
			return s.runInteractive(ctx, io)
		}
		s.execute(f.Rest)
		return cmp.Or(s.out.Flush(), tool.FailIf(s.failed))
	}
}
