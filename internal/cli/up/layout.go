package up

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/base/words"
	"gregor/internal/cli/clusterdir"
	"gregor/internal/cli/process"
	"gregor/internal/cli/secure"
	"gregor/internal/cli/tool"
	"gregor/internal/config"
	"gregor/internal/storage/log/logfile"
)

// controllerPorts is how far the port for the quorum of a node without security is above its port for clients.
const controllerPorts = 10_000

// layout is a cluster of up, as it is about to start.
type layout struct {
	*clusterdir.Cluster
	secured *secure.Cluster // nil: connections are open
	isNew   bool            // its directory has no nodes yet
	// forStart are the settings that follow from the options, as key=value, in the order of the nodes.
	forStart     [][]string
	webURLs      []string
	registryURLs []string
}

// The keys that can be in forStart: of all clusters, and of those without security, whose ports may change with each start.
var (
	optionKeys = []string{"web.listener", "web.console", "schema.registry.listener", config.StoreURLKey,
		"remote.log.manager.task.interval.ms", "remote.log.backup.interval.ms", "log.retention.check.interval.ms"}
	startKeys = append([]string{"node.id", "process.roles", "controller.quorum.voters", "controller.listener.names", "listeners", "log.dirs"}, optionKeys...)
)

const plainComment = "A broker of a cluster that `gregor up` starts."

// rewrittenComment ends the first line in the files of earlier releases.
const rewrittenComment = "which writes this file anew."

// plainLayout describes a cluster without security. Its brokers listen at port, port+1, ..., or at free ports if that is 0.
func (s *start) plainLayout() (*layout, error) {
	brokers, port := s.brokers.Int(), s.port.Int()
	if highest := 65536 - controllerPorts - brokers; port > highest {
		return nil, tool.Usagef("--port %d: the brokers' quorum listens at ports %d above theirs, so it must be at most %d", port, controllerPorts, highest)
	}
	if exists(s.dir, logfile.MetaPropertiesFile) {
		return nil, fmt.Errorf("%s holds the data of a single broker; use another directory for a cluster (%s)", s.dir, s.commandWith("data", "DIR"))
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
		client, quorum := port+i, port+i+controllerPorts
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

// resize gives a cluster without security a file for each id up to brokers.
func (s *start) resize(c *clusterdir.Cluster, brokers int) error {
	had := 0
	for _, n := range c.Nodes {
		had = n.ID
	}
	if had > brokers { // voters that are gone would still count for the majority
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
		for i, setting := range clusterdir.Replication(brokers) { // they grow with the cluster, unless the operator has chosen them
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
		n.Remove("node.id", "process.roles") // they are among the lines of each start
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
		n.SetForStart(owned, slices.Concat(l.forStart[i], l.webSettings(i), registrySettings(l.registryURLs, i), s.storeSettings()))
	}
	if l.secured != nil {
		return l.prepareSecured(ctx, s.io)
	}
	if err := os.MkdirAll(s.dir, 0o755); err != nil {
		return err
	}
	return l.Save()
}

// checkStopped keeps a second start at other ports from changing the files of brokers that run.
func (l *layout) checkStopped() error {
	running, _ := process.List() // without the list, the brokers still refuse data that is in use
	for _, p := range running {
		if !strings.Contains(strings.Join(p.Args[:min(len(p.Args), 2)], " "), "server-start") {
			continue
		}
		for _, n := range l.Nodes {
			if slices.ContainsFunc(p.Args, func(arg string) bool { return tool.SameFile(p.Path(arg), n.File) }) {
				return fmt.Errorf("the broker of %s still runs, as process %d; stop it, or use another directory with --data", n.File, p.Pid)
			}
		}
	}
	return nil
}

// relocate fits the files of a cluster to the directory that they are in now.
func relocate(c *clusterdir.Cluster) error {
	for _, n := range c.Nodes {
		if c.Kind == clusterdir.Plain && strings.Contains(string(n.Text()), rewrittenComment) {
			c.Relocate(n) // that release has used the data beside the file too
		} else if _, err := c.RelocateUnasked(n); err != nil {
			return err
		}
	}
	return nil
}

func exists(dir, name string) bool {
	_, err := os.Stat(filepath.Join(dir, name))
	return err == nil
}
