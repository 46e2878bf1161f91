package up

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/base/vfs"
	"gregor/internal/base/words"
	"gregor/internal/cli/clusterdir"
	"gregor/internal/cli/process"
	"gregor/internal/cli/secure"
	"gregor/internal/cli/tool"
	"gregor/internal/config"
	"gregor/internal/storage/log/logfile"
)

// controllerPortOffset is added to the client port of an unsecured node to get its controller port.
const controllerPortOffset = 10_000

// layout describes the cluster that up is about to start.
type layout struct {
	*clusterdir.Cluster
	secured *secure.Cluster // nil for a cluster without security
	isNew   bool            // whether this start creates the cluster
	// forStart[i] contains the key=value settings that the command line determines for Nodes[i].
	forStart     [][]string
	webURLs      []string
	registryURLs []string
}

// These are the broker settings that `gregor up` rewrites at each start. In a secured cluster, it
// rewrites only optionKeys. In an unsecured cluster, the ports may change between starts, so it
// rewrites the longer list startKeys.
var (
	optionKeys = []string{"web.listener", "web.console", "schema.registry.listener", config.StoreURLKey,
		"remote.log.manager.task.interval.ms", "remote.log.backup.interval.ms", "log.retention.check.interval.ms"}
	startKeys = append([]string{"node.id", "process.roles", "controller.quorum.voters",
		"controller.listener.names", "listeners", "log.dirs"}, optionKeys...)
)

const plainComment = "A broker of a cluster that `gregor up` starts."

// rewrittenComment ends the first line of the properties files that earlier releases of `gregor up`
// wrote. Those releases rewrote the whole file at each start.
const rewrittenComment = "which writes this file anew."

// plainLayout describes a cluster without security. Its brokers listen on consecutive ports,
// starting at --port. With --port 0, they use any free ports.
func (s *start) plainLayout() (*layout, error) {
	brokers, port := s.brokers.Int(), s.port.Int()
	if highest := 65536 - controllerPortOffset - brokers; port > highest {
		return nil, tool.Usagef("--port %d: the brokers' quorum listens at ports %d above theirs, so it must be at most %d",
			port, controllerPortOffset, highest)
	}
	if exists(s.dir, logfile.MetaPropertiesFile) {
		return nil, fmt.Errorf("%s holds the data of a single broker; use another directory for a cluster (%s)",
			s.dir, s.commandWith("data", "DIR"))
	}
	c, err := clusterdir.Open(s.dir, clusterdir.Plain)
	if err != nil {
		return nil, err
	}
	l := &layout{Cluster: c, isNew: len(c.Nodes) == 0}
	if err := relocate(c); err != nil {
		return nil, err
	}
	if err := s.resize(c, brokers); err != nil {
		return nil, err
	}
	var clients, controllers []clusterdir.Listener
	for i := range brokers {
		client, quorum := port+i, port+i+controllerPortOffset
		if err := s.chooseFree(&client, &quorum); err != nil {
			return nil, err
		}
		clients = append(clients, clusterdir.Listener{Name: "PLAINTEXT", Host: "localhost", Port: client})
		controllers = append(controllers, clusterdir.Listener{Name: "CONTROLLER", Host: "localhost", Port: quorum})
	}
	for i, n := range c.Nodes {
		dirs := "log.dirs=" + config.JoinDirs(filepath.ToSlash(filepath.Join(s.dir, n.Name)))
		l.forStart = append(l.forStart, append(clusterdir.Quorum(n.ID, controllers, clients[i]), dirs))
		n.SetForStart(startKeys, l.forStart[i])
	}
	return l, nil
}

// resize ensures that an unsecured cluster has a node file for each id from 1 to brokers.
func (s *start) resize(c *clusterdir.Cluster, brokers int) error {
	had := 0
	for _, n := range c.Nodes {
		had = n.ID
	}
	// The cluster cannot shrink, because the missing voters would still count towards the majority.
	if had > brokers {
		return fmt.Errorf("%s holds the data of a cluster of more than %s; use another directory with --data, or start all of them: %s",
			s.dir, words.Count(brokers, "broker"), s.commandWith("brokers", strconv.Itoa(had)))
	}
	if had == 0 {
		first := c.NewNode(1)
		first.Append(plainComment, append(clusterdir.Replication(brokers), "inter.broker.listener.name=PLAINTEXT", noRebalanceDelay)...)
		c.Nodes = append(c.Nodes, first)
	}
	for _, n := range c.Nodes {
		isUnmarked := n.RemoveComment(rewrittenComment)
		if isUnmarked {
			n.Remove(startKeys...)
		}
		n.SetForStart(startKeys, nil)
		// Raise the replication settings as the cluster grows, unless the operator has changed
		// them.
		for i, setting := range clusterdir.Replication(brokers) {
			key, value, _ := strings.Cut(setting, "=")
			if isUnmarked || key+"="+n.Get(key) == clusterdir.Replication(had)[i] {
				n.Set(key, value)
			}
		}
	}
	for id := 1; id <= brokers; id++ {
		if id <= len(c.Nodes) && c.Nodes[id-1].ID == id {
			continue
		}
		n, notes, err := c.Add(clusterdir.Addition{ID: id})
		if err != nil {
			return fmt.Errorf("cannot add a broker to %s: %w; make them agree", s.dir, err)
		}
		n.Remove("node.id", "process.roles") // SetForStart writes these keys.
		for _, note := range notes {
			fmt.Fprintf(s.io.Err, "gregor up: %s: %s\n", tool.FromHere(n.File), note)
		}
	}
	return nil
}

// prepare writes the files of a cluster. It writes nothing if the cluster cannot start.
func (s *start) prepare(ctx context.Context, l *layout) error {
	if err := s.checkPorts(l); err != nil {
		return err
	}
	if err := l.checkStopped(); err != nil {
		return err
	}
	if err := s.chooseHTTP(l); err != nil {
		return err
	}
	if err := s.prepareStore(); err != nil {
		return err
	}
	owned := startKeys
	if l.secured != nil {
		owned = optionKeys
	}
	for i, n := range l.Nodes {
		setRetention(n, retentionOf(s.overrides))
		n.SetForStart(owned, slices.Concat(l.forStart[i], l.webSettings(i), registrySettings(l.registryURLs, i), s.storeSettings()))
	}
	if err := s.overrideCluster(l); err != nil {
		return err
	}
	if l.secured != nil {
		return l.prepareSecured(ctx, s.io)
	}
	if err := os.MkdirAll(s.dir, 0o755); err != nil {
		return err
	}
	return l.Save()
}

// checkStopped returns an error if a broker of this cluster is running. Otherwise a second gregor
// up with different ports would rewrite that broker's file.
func (l *layout) checkStopped() error {
	// This check is best effort. A broker refuses to start on locked log directories anyway.
	running, _ := process.List()
	for _, p := range running {
		if !strings.Contains(strings.Join(p.Args[:min(len(p.Args), 2)], " "), "server-start") {
			continue
		}
		for _, n := range l.Nodes {
			if slices.ContainsFunc(p.Args, func(arg string) bool { return tool.SameFile(p.Path(arg), n.File) }) {
				return fmt.Errorf("the broker of %s still runs, as process %d; stop it, or use another directory with --data",
					n.File, p.Pid)
			}
		}
	}
	return nil
}

// relocate corrects the paths in the node files if the cluster's directory was copied or renamed.
func relocate(c *clusterdir.Cluster) error {
	for _, n := range c.Nodes {
		if c.Kind == clusterdir.Plain && strings.Contains(string(n.Text()), rewrittenComment) {
			// An older release wrote this properties file. That release ignored the paths in the
			// file, and always used the data directories next to it. So those directories have the
			// current data, and the paths can safely be changed to point there.
			c.Relocate(n)
		} else if _, err := c.RelocateUnasked(n); err != nil {
			return err
		}
	}
	return nil
}

func exists(dir, name string) bool {
	return vfs.Exists(vfs.OS{}, filepath.Join(dir, name))
}
