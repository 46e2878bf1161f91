package tutorial

import (
	"embed"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"gregor/internal/cli/install"
	"gregor/internal/cli/tool"
)

// samples are copies of the sample files, for a program that was installed without them.
//
//go:embed config
var samples embed.FS

// stage is the directory in which the tutorial is played. It holds Kafka's scripts in bin/, and in config/ the sample
// files with other ports and directories. So the commands in it are the reader's, word for word, and touch nothing else that
// runs on this machine.
type stage struct {
	dir       string
	zookeeper string         // zookeeper.connect
	ours      bool           // the ZooKeeper server is the stage's own
	zkPort    int            // of our own
	ports     []int          // of the brokers, by id
	moved     []replacedLine // what differs from the shipped files
}

// replacedLine is a line of a properties file that differs on the stage.
type replacedLine struct{ file, was, is string }

const brokerCount = 3

// setStage makes the directory. foreign is somebody's ZooKeeper, host:port, or "" for one of our own; the brokers then
// keep what they write there in a node of their own.
func setStage(foreign string, scripts []string) (*stage, error) {
	dir, err := os.MkdirTemp("", "gregor-tutorial-")
	if err != nil {
		return nil, err
	}
	s := &stage{dir: dir, ours: foreign == ""}
	if err := s.fill(foreign, scripts); err != nil {
		s.remove()
		return nil, err
	}
	return s, nil
}

func (s *stage) fill(foreign string, scripts []string) error {
	ports, err := neighbouringPorts(brokerCount + 1)
	if err != nil {
		return err
	}
	s.zkPort, s.ports = ports[0], ports[1:]
	s.zookeeper = fmt.Sprintf("localhost:%d", s.zkPort)
	if !s.ours {
		s.zookeeper = foreign + "/" + filepath.Base(s.dir)
	}
	self, err := tool.ThisProgram()
	if err != nil {
		return err
	}
	for _, d := range []string{"bin", "config", "logs"} {
		if err := os.Mkdir(filepath.Join(s.dir, d), 0o755); err != nil {
			return err
		}
	}
	if err := s.addScripts(self, scripts); err != nil {
		return err
	}
	err = s.config("zookeeper.properties", map[string]string{
		"dataDir": filepath.Join(s.dir, "zookeeper"), "clientPort": strconv.Itoa(s.zkPort),
	})
	for id := 0; id < brokerCount && err == nil; id++ {
		err = s.config(fmt.Sprintf("server%d.properties", id), map[string]string{
			"listeners":         "PLAINTEXT://" + s.broker(id),
			"log.dirs":          filepath.Join(s.dir, fmt.Sprintf("kafka-logs-%d", id)),
			"zookeeper.connect": s.zookeeper,
		})
	}
	return err
}

// addScripts fills bin/ with links to the program. A program in the build directory of a clone plays with that clone's scripts.
func (s *stage) addScripts(program string, scripts []string) error {
	links, dir := []string{"gregor"}, filepath.Dir(program)
	for _, name := range scripts {
		text, err := []byte(nil), os.ErrNotExist
		if filepath.Base(dir) == "build" {
			text, err = os.ReadFile(filepath.Join(dir, "..", "bin", name))
		}
		if err != nil {
			links = append(links, name)
		} else if err := os.WriteFile(s.script(name), text, 0o755); err != nil {
			return err
		}
	}
	_, err := install.Link(program, filepath.Join(s.dir, "bin"), links)
	return err
}

// config copies a shipped properties file and replaces the values of some keys, each of which must be there.
func (s *stage) config(name string, values map[string]string) error {
	text, err := samples.ReadFile("config/" + name)
	if err != nil {
		return err
	}
	lines := strings.Split(string(text), "\n")
	for i, line := range lines {
		key, _, ok := strings.Cut(line, "=")
		value, replace := values[strings.TrimSpace(key)]
		if !ok || !replace {
			continue
		}
		lines[i] = key + "=" + value
		s.moved = append(s.moved, replacedLine{name, line, lines[i]})
		delete(values, strings.TrimSpace(key))
	}
	for key := range values {
		return fmt.Errorf("config/%s has no line %s=..., which the tutorial needs", name, key)
	}
	return os.WriteFile(filepath.Join(s.dir, "config", name), []byte(strings.Join(lines, "\n")), 0o644)
}

func (s *stage) broker(id int) string { return fmt.Sprintf("localhost:%d", s.ports[id]) }

func (s *stage) brokers() (all []string) {
	for id := range s.ports {
		all = append(all, s.broker(id))
	}
	return all
}

func (s *stage) remove() { _ = os.RemoveAll(s.dir) }

// script is where a command of bin/ is.
func (s *stage) script(name string) string { return filepath.Join(s.dir, "bin", name) }

// neighbouringPorts finds free ports in a row, below those that systems give to outgoing connections: one of these could
// take a port between now and the server's start.
func neighbouringPorts(n int) ([]int, error) {
	const from, to = 16_000, 32_000
	for range 200 {
		first := from + rand.IntN(to-from-n)
		var ports []int
		for p := first; p < first+n && portIsFree(p); p++ {
			ports = append(ports, p)
		}
		if len(ports) == n {
			return ports, nil
		}
	}
	return nil, fmt.Errorf("no %d free ports in a row from %d to %d", n, from, to)
}

func portIsFree(port int) bool {
	for _, host := range []string{"", "localhost"} {
		l, err := net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(port)))
		if err != nil {
			return false
		}
		_ = l.Close()
	}
	return true
}
