package server

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/base/properties"
	"gregor/internal/cli/process"
	"gregor/internal/cli/runclass"
	"gregor/internal/cli/tool"
	"gregor/internal/config"
	"gregor/internal/zookeeper"
)

// runningServer describes a broker, controller or ZooKeeper process, based on its command line and
// its properties file.
type runningServer struct {
	process.Running
	file string   // its properties file; "" if it has none
	data []string // its data directories; nil if its file cannot be read
	// id is the node id of a broker, or the port of a ZooKeeper server. It is "" if unknown.
	id   string
	role string // process.roles; "" if its file does not set it
}

// String describes the server in the messages of the stop commands.
func (s runningServer) String() string {
	what := "process " + strconv.Itoa(s.Pid)
	if s.file != "" {
		return what + " (" + s.file + ")"
	}
	if len(s.data) > 0 && s.data[0] != "" {
		return what + " (data in " + s.data[0] + ")"
	}
	return what
}

// scope selects the servers that a stop command applies to. By default it selects servers that run
// this executable, so that other installations are left alone. If config or data is set, it selects
// the servers that use that file or directory, in any installation.
type scope struct {
	program string
	config  string
	data    string
	all     bool
}

func (c scope) has(s runningServer) bool {
	switch {
	case c.config != "" && !tool.SameFile(s.file, c.config):
		return false
	case c.data != "" && !keepsDataIn(s, c.data):
		return false
	}
	return c.all || c.config != "" || c.data != "" || s.Runs(c.program)
}

// keepsDataIn reports whether a server has its data in dir or below it.
func keepsDataIn(s runningServer, dir string) bool {
	return slices.ContainsFunc(s.data, func(data string) bool {
		if data == "" { // The path could not be resolved.
			return false
		}
		for ; ; data = filepath.Dir(data) {
			if tool.SameFile(data, dir) {
				return true
			}
			if data == filepath.Dir(data) {
				return false
			}
		}
	})
}

// brokersAmong finds the processes that run a broker or a controller, by their command lines.
func brokersAmong(all []process.Running) (found []runningServer) {
	for _, p := range all {
		if rest, ok := serverArgs(p.Args, "kafka-server-start", "server-start"); ok {
			found = append(found, readBroker(p, rest))
		} else if rest, ok := serverArgs(p.Args, "", "up"); ok {
			found = append(found, runningServer{Running: p, data: []string{p.Path(upData(rest))}})
		} else if _, ok := serverArgs(p.Args, "", "container"); ok {
			found = append(found, runningServer{Running: p})
		}
	}
	return found
}

// readBroker determines a running broker's id, roles and directories from its properties file.
func readBroker(p process.Running, args []string) runningServer {
	s := runningServer{Running: p}
	f, err := parseServerStart(args)
	if err != nil {
		return s
	}
	f.file = p.Path(f.file)
	s.file = f.file
	props, err := fileProperties(f)
	if err != nil {
		return s
	}
	v, _, err := config.ParseBroker(props)
	if err != nil {
		return s
	}
	if id, ok := v.NodeID(); ok {
		s.id = strconv.Itoa(int(id))
	}
	if v.Has("process.roles") {
		s.role = v.Roles().String()
	}
	for _, dir := range append(v.LogDirs(), v.MetadataDir()) {
		s.data = append(s.data, p.Path(dir))
	}
	return s
}

// fileProperties reads the properties file and the overrides of a running broker. It ignores
// environment variables and checks no paths, because the broker's environment and working directory
// may differ from ours.
func fileProperties(f serverFlags) (map[string]string, error) {
	data, err := os.ReadFile(f.file)
	if err != nil {
		return nil, err
	}
	props, err := properties.Parse(data)
	if err != nil {
		return nil, err
	}
	return props, config.Override(props, f.overrides)
}

// upData finds the data directory in the arguments of gregor up.
func upData(args []string) string {
	for i, a := range args {
		if value, ok := strings.CutPrefix(a, "--data="); ok {
			return value
		}
		if a == "--data" && i+1 < len(args) {
			return args[i+1]
		}
	}
	return DefaultUpData
}

// zookeepersAmong finds the processes that run a ZooKeeper server, by their command lines.
func zookeepersAmong(all []process.Running) (found []runningServer) {
	for _, p := range all {
		rest, ok := serverArgs(p.Args, "zookeeper-server-start", "zookeeper-server-start")
		if !ok {
			continue
		}
		s := runningServer{Running: p}
		if f, err := parseZookeeperStart(rest); err == nil {
			s.file = p.Path(f.file)
		}
		if c, err := zookeeper.ParseConfig(s.file, nil); err == nil {
			port := c.ClientPort
			if c.Secure.Only {
				port = c.Secure.Port
			}
			s.id, s.data = strconv.Itoa(port), []string{p.Path(c.DataDir), p.Path(c.DataLogDir)}
		}
		found = append(found, s)
	}
	return found
}

// serverArgs reports whether args invokes the given command, as `script ...` or `gregor command
// ...`, and returns the remaining arguments.
func serverArgs(args []string, script, command string) (rest []string, ok bool) {
	args = runclass.Rewrite(args)
	if len(args) == 0 {
		return nil, false
	}
	word := func(s string) string {
		return strings.TrimSuffix(strings.TrimSuffix(filepath.Base(s), ".exe"), ".sh")
	}
	if script != "" && word(args[0]) == script {
		return args[1:], true
	}
	if word(args[0]) == "gregor" && len(args) > 1 && (args[1] == command || script != "" && word(args[1]) == script) {
		return args[2:], true
	}
	return nil, false
}

// DefaultUpData is where gregor up keeps its data by default.
const DefaultUpData = "data"
