package tutorial

import (
	"embed"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"

	"gregor/internal/base/words"
	"gregor/internal/cli/install"
	"gregor/internal/cli/tool"
)

// samples embeds the sample properties files, in case gregor was installed without them.
//
//go:embed config
var samples embed.FS

// stage is the directory in which the tutorial runs. It contains Kafka's scripts in bin/, and the
// sample files in config/, with their ports and directories replaced. The tutorial's commands
// therefore work verbatim, without affecting anything else on this machine.
type stage struct {
	dir       string
	created   bool     // whether the tutorial created dir
	contents  []string // the entries that the tutorial created in dir
	program   string
	zookeeper string         // zookeeper.connect
	ours      bool           // whether the tutorial starts its own ZooKeeper server
	zkPort    int            // the port of the tutorial's own ZooKeeper server
	ports     []int          // the brokers' ports, indexed by broker id
	moved     []replacedLine // the lines that differ from the sample files
}

// replacedLine records a line of a sample properties file that the tutorial has changed.
type replacedLine struct{ file, was, is string }

const brokerCount = 3

// setStage creates the tutorial's directory. With an external ZooKeeper, the brokers use a chroot
// of their own.
func setStage(at place, scripts []string) (*stage, error) {
	ports, err := at.choosePorts()
	if err != nil {
		return nil, err
	}
	s := &stage{ours: at.foreign == "", ports: ports[:brokerCount]}
	if s.ours {
		s.zkPort = ports[brokerCount]
		s.zookeeper = fmt.Sprintf("localhost:%d", s.zkPort)
	} else {
		s.zookeeper = fmt.Sprintf("%s/gregor-tutorial-%d", at.foreign, rand.Uint64())
	}
	s.program, err = tool.ThisProgram()
	if err != nil {
		return nil, err
	}
	s.dir, s.created, err = at.makeDir()
	if err != nil {
		return nil, err
	}
	if err := s.fill(scripts); err != nil {
		s.remove()
		return nil, err
	}
	return s, nil
}

func (s *stage) fill(scripts []string) error {
	for _, name := range []string{"bin", "config", "logs"} {
		if err := os.Mkdir(filepath.Join(s.dir, name), 0o755); err != nil {
			return err
		}
		s.contents = append(s.contents, name)
	}
	if err := s.addScripts(scripts); err != nil {
		return err
	}
	var err error
	if s.ours {
		err = s.config("zookeeper.properties", map[string]string{
			"dataDir": s.addDataDir("zookeeper"), "clientPort": strconv.Itoa(s.zkPort),
		})
	}
	for id := 0; id < brokerCount && err == nil; id++ {
		err = s.config(fmt.Sprintf("server%d.properties", id), map[string]string{
			"listeners":         "PLAINTEXT://" + s.broker(id),
			"log.dirs":          s.addDataDir(fmt.Sprintf("kafka-logs-%d", id)),
			"zookeeper.connect": s.zookeeper,
		})
	}
	return err
}

// addDataDir marks a server's data directory for removal when the tutorial cleans up. It returns
// the directory's path, escaped for a properties file.
func (s *stage) addDataDir(name string) string {
	s.contents = append(s.contents, name)
	return strings.ReplaceAll(filepath.ToSlash(filepath.Join(s.dir, name)), `\`, `\\`)
}

// addScripts fills bin/ with links to the executable. If the executable is in the build directory
// of a source checkout, it uses the checkout's scripts instead.
func (s *stage) addScripts(scripts []string) error {
	if runtime.GOOS == "windows" {
		_, err := install.Link(s.program, filepath.Join(s.dir, "bin", "windows"), scripts)
		// The batch files are only for the user, so the tutorial can run without them.
		if errors.Is(err, install.ErrCodePage) {
			return nil
		}
		return err
	}
	links, dir := []string{"gregor"}, filepath.Dir(s.program)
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
	_, err := install.Link(s.program, filepath.Join(s.dir, "bin"), links)
	return err
}

// config copies a sample properties file into the tutorial's directory, and replaces the values of
// the given keys. It fails if the file lacks one of the keys.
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

// remove deletes what the tutorial has made, and nothing else.
func (s *stage) remove() {
	for _, name := range s.contents {
		_ = os.RemoveAll(filepath.Join(s.dir, name))
	}
	if s.created {
		_ = os.Remove(s.dir)
	}
}

// script returns the path of a script in the tutorial's bin/ directory.
func (s *stage) script(name string) string { return filepath.Join(s.dir, "bin", name) }

// command returns the command that runs a script, and the equivalent line that a user would type.
func (s *stage) command(script string, args []string) (cmd *exec.Cmd, typed string) {
	cmd, typed = exec.Command(s.script(script), args...), "bin/"+script
	if runtime.GOOS == "windows" {
		// The process of a batch file is cmd.exe, and killing that would leave the server running.
		cmd = exec.Command(s.program, append([]string{script}, args...)...)
		typed = `bin\windows\` + strings.TrimSuffix(script, ".sh") + ".bat"
	}
	cmd.Dir = s.dir
	return cmd, words.Command(append([]string{typed}, args...)...)
}
