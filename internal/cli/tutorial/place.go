package tutorial

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/base/words"
	"gregor/internal/cli/tool"
)

const maxPort = 65535

// place holds the directory and ports that the user has requested. The tutorial chooses a value for
// each zero field.
type place struct {
	dir           string
	port          int // the port of broker 0
	zookeeperPort int
	foreign       string // host:port of a ZooKeeper server that runs already
}

// makeDir returns an empty directory, and whether it is new.
func (p place) makeDir() (dir string, created bool, err error) {
	if p.dir == "" {
		dir, err = os.MkdirTemp("", "gregor-tutorial-")
		return dir, true, err
	}
	dir, err = filepath.Abs(p.dir)
	if err != nil {
		return "", false, err
	}
	if strings.Contains(dir, ",") {
		return "", false, tool.Usagef("--dir %s: log.dirs cannot hold a path with a comma; give another directory", dir)
	}
	// Ask Stat, because on Windows ReadDir reports ErrNotExist for a regular file too.
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		return dir, true, os.MkdirAll(dir, 0o755)
	}
	entries, err := os.ReadDir(dir)
	switch {
	case err != nil:
		return "", false, fmt.Errorf("--dir: %w; give a new or empty directory", err)
	case len(entries) > 0:
		return "", false, fmt.Errorf("--dir %s is not empty; give a new or empty directory", p.dir)
	}
	return dir, false, nil
}

// choosePorts returns the brokers' ports, followed by ZooKeeper's port if the tutorial starts
// ZooKeeper itself.
func (p place) choosePorts() ([]int, error) {
	switch {
	case p.zookeeperPort != 0 && p.foreign != "":
		return nil, tool.Usagef("--zookeeper-port is for the server that the tutorial starts; give either it or --zookeeper %s",
			words.Command(p.foreign))
	case p.zookeeperPort < 0 || p.zookeeperPort > maxPort:
		return nil, tool.Usagef("--zookeeper-port %d: must be from 0 to %d", p.zookeeperPort, maxPort)
	case p.port < 0 || p.port > maxPort-brokerCount:
		return nil, tool.Usagef("--port %d: must be from 0 to %d", p.port, maxPort-brokerCount)
	case p.port != 0:
		return p.portsFrom(p.port)
	}
	// Stay below two ranges of ports that may look free but are not safe to use:
	//   - The ephemeral ports. An outgoing connection could take one before the server starts.
	//   - The ports of test servers and of the controllers of `gregor up`, which may be restarting.
	const from, to, tries = 14_000, 18_000, 200
	for try := 1; ; try++ {
		ports, err := p.portsFrom(from + rand.IntN(to-from-brokerCount))
		if err == nil || try == tries {
			return ports, err
		}
	}
}

func (p place) portsFrom(first int) (ports []int, _ error) {
	for id := range brokerCount {
		ports = append(ports, first+id)
	}
	switch {
	case slices.Contains(ports, p.zookeeperPort):
		return nil, tool.Usagef("--zookeeper-port %d: the brokers need the ports %d to %d; give another one",
			p.zookeeperPort, first, first+brokerCount-1)
	case p.zookeeperPort != 0:
		ports = append(ports, p.zookeeperPort)
	case p.foreign == "":
		ports = append(ports, first+brokerCount)
	}
	for _, port := range ports {
		if err := checkFree(port); err != nil {
			return nil, fmt.Errorf("%w; give other ports with --port and --zookeeper-port, or leave both out to get free ones", err)
		}
	}
	return ports, nil
}

func checkFree(port int) error {
	for _, host := range []string{"", "localhost"} {
		l, err := net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(port)))
		if err != nil {
			return fmt.Errorf("port %d is not available: %w", port, err)
		}
		_ = l.Close()
	}
	return nil
}
