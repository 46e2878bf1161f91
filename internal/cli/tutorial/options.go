package tutorial

import (
	"context"
	"fmt"
	"net"
	"time"

	"gregor/internal/cli/tool"
)

// Command returns the command `gregor tutorial`. scripts returns the file names of Kafka's scripts.
func Command(scripts func() []string) tool.Command {
	return tool.Command{
		Name:    "tutorial",
		Summary: "Play the whole tutorial: ZooKeeper, three brokers, topics, a producer, a consumer group, and what happens when one of them ends.",
		Raw:     true, NoArgs: true,
		Build: func(f *tool.Flags) tool.Action { return buildTutorial(f, scripts) },
	}
}

func buildTutorial(f *tool.Flags, scripts func() []string) tool.Action {
	f.About = "Plays the whole tutorial with real processes and Kafka's commands, on ports and in a directory of its own, and checks every outcome.\nIt takes under half a minute, ends every process that it started, and leaves nothing behind unless --keep is given or a step fails."
	zookeeper := f.String("zookeeper", "ours|HOST:PORT",
		"The ZooKeeper server that the brokers use: one of ours, which the tutorial starts, or one that runs.").Default("ours")
	port := f.Int("port", "PORT", "The port of broker 0; brokers 1 and 2 take the next two. By default free ports are chosen.")
	zookeeperPort := f.Int("zookeeper-port", "PORT",
		"The port of the ZooKeeper server that the tutorial starts. By default the one after the brokers'.")
	dir := f.String("dir", "DIR", "A new or empty directory for the properties files, logs and data. By default a temporary one.")
	short := f.Switch("short", "Skip the slowest steps: the consumer that ends, the broker that is killed.")
	keep := f.Switch("keep", "Leave the directory with its properties files, logs and data.")
	f.TakesWords()
	f.Output()
	f.Examples = []string{
		"gregor tutorial",
		"gregor tutorial --short --output json",
		"gregor tutorial --zookeeper localhost:2181",
		"gregor tutorial --keep",
		"gregor tutorial --port 9092 --zookeeper-port 2181 --dir tutorial --keep",
	}
	return func(ctx context.Context, io tool.IO) error {
		if len(f.Rest) > 0 {
			return tool.Usagef("%s: no such argument", f.Rest[0])
		}
		foreign, err := foreignZookeeper(zookeeper.Value())
		if err != nil {
			return err
		}
		at := place{dir: dir.Value(), port: port.Int(), zookeeperPort: zookeeperPort.Int(), foreign: foreign}
		return play(ctx, io, scripts(), at, short.Seen(), keep.Seen(), f.JSON())
	}
}

// foreignZookeeper returns the address in --zookeeper, or "" if the tutorial should start its own
// server.
func foreignZookeeper(value string) (string, error) {
	if value == "ours" {
		return "", nil
	}
	if _, _, err := net.SplitHostPort(value); err != nil {
		return "", tool.Usagef("--zookeeper %s: give ours, or the host:port of a ZooKeeper server", value)
	}
	c, err := net.DialTimeout("tcp", value, 5*time.Second)
	if err != nil {
		return "", fmt.Errorf("no ZooKeeper server at %s (%v); start it, or leave --zookeeper out to have one of ours", value, err)
	}
	return value, c.Close()
}
