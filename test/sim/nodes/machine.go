package nodes

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"gregor/internal/base/properties"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/config"
)

const (
	clientHost     = "127.0.1.200"
	secondSubnet   = "127.0.2."
	brokerPort     = 9092
	controllerPort = 9093
	zooKeeperPort  = 2181

	// dataRoot is the parent of all directories of a machine's server.
	dataRoot = "/data"
	// diskBytes is the size of a simulated disk. On such a small disk, a broker creates no ballast
	// file to reserve space. Writing that file would take longer than the whole simulation.
	diskBytes = 12 << 20
)

// machine is a computer that runs one server: a node, or ZooKeeper. Only the operator's goroutine
// uses the fields that change.
type machine struct {
	name string
	host string
	id   int32 // the intended node id, even if the settings have another

	isZooKeeper bool
	settings    map[string]string // the properties file
	disk        *vfstest.Mem
	unreadable  string   // a directory on a dead disk; "": none
	process     *process // the latest process; nil before the first start

	diskFault   atomic.Pointer[diskFault] // nil: all disks work
	clockOffset atomic.Int64              // the offset of the wall clock, in nanoseconds
	// suspect means that the operator has made a mistake for which this node may refuse to start,
	// or exit.
	suspect atomic.Bool
	// foreign is true if the operator has turned this node into a separate cluster. Clients and
	// checks ignore it.
	foreign atomic.Bool
	// wrongBucket makes this machine's next process use a different tiered storage bucket from the
	// other brokers.
	wrongBucket atomic.Bool
}

func newMachine(name string, id int32, number int) *machine {
	m := &machine{name: name, id: id, host: fmt.Sprintf("127.0.1.%d", number), settings: map[string]string{}}
	m.disk = vfstest.NewMem(m.now)
	m.disk.SetLimit(diskBytes)
	return m
}

// newMachine is like the function newMachine. The machines of the second site have another subnet,
// and names in capitals.
func (w *world) newMachine(name string, id int32, number int) *machine {
	m := newMachine(name, id, number)
	if w.site > 0 {
		m.name = strings.ToUpper(name)
		m.host = fmt.Sprint(secondSubnet, number)
	}
	return m
}

func (m *machine) String() string { return m.name }

// now is the wall clock.
func (m *machine) now() time.Time { return time.Now().Add(time.Duration(m.clockOffset.Load())) }

func (m *machine) isBroker() bool {
	return !m.isZooKeeper && m.settings["process.roles"] != "controller"
}

func (m *machine) isController() bool {
	return strings.Contains(m.settings["process.roles"], "controller")
}

func (m *machine) isRunning() bool { return m.process != nil && !m.process.ended.Load() }

// hasStarted reports whether the server runs and has finished its start.
func (m *machine) hasStarted() bool { return m.isRunning() && m.process.started.Load() }

// address returns where a listener listens, or "" if there is none of that name.
func (m *machine) address(listener string) string {
	for entry := range strings.SplitSeq(m.settings["listeners"], ",") {
		if addr, ok := strings.CutPrefix(entry, listener+"://"); ok {
			return addr
		}
	}
	return ""
}

func (m *machine) brokerAddress() string     { return m.address("PLAINTEXT") }
func (m *machine) controllerAddress() string { return m.address("CONTROLLER") }

func (m *machine) controllerPort() uint16 {
	return netip.MustParseAddrPort(m.controllerAddress()).Port()
}

// setRoles sets process.roles, and the listeners for them. A listener that exists keeps its
// address.
func (m *machine) setRoles(roles string) {
	var listeners []string
	if strings.Contains(roles, "broker") {
		listeners = append(listeners, "PLAINTEXT://"+cmp.Or(m.brokerAddress(), fmt.Sprintf("%s:%d", m.host, brokerPort)))
	}
	if strings.Contains(roles, "controller") {
		listeners = append(listeners, "CONTROLLER://"+cmp.Or(m.controllerAddress(), fmt.Sprintf("%s:%d", m.host, controllerPort)))
	}
	m.settings["listeners"] = strings.Join(listeners, ",")
	if m.settings["zookeeper.connect"] == "" {
		m.settings["process.roles"] = roles
		m.settings["controller.listener.names"] = "CONTROLLER"
	}
}

// roles returns the machine's process.roles, or "broker" if that is not set.
func (m *machine) roles() string {
	if roles := m.settings["process.roles"]; roles != "" {
		return roles
	}
	return "broker"
}

// moveListener gives the listener at an address another port.
func (m *machine) moveListener(addr string) {
	moved := fmt.Sprintf("%s:%d", m.host, netip.MustParseAddrPort(addr).Port()+100)
	m.settings["listeners"] = strings.Replace(m.settings["listeners"], addr, moved, 1)
}

func (m *machine) logDirs() []string { return strings.Split(m.settings["log.dirs"], ",") }

func (m *machine) metadataDir() string {
	if dir := m.settings["metadata.log.dir"]; dir != "" {
		return dir
	}
	return m.logDirs()[0]
}

// allDirs returns log.dirs and metadata.log.dir.
func (m *machine) allDirs() []string {
	dirs := m.logDirs()
	if !slices.Contains(dirs, m.metadataDir()) {
		dirs = append(dirs, m.metadataDir())
	}
	return dirs
}

// propertiesFile returns the text of the node's file.
func (m *machine) propertiesFile() []byte {
	var text []byte
	for _, key := range slices.Sorted(maps.Keys(m.settings)) {
		text = fmt.Appendf(text, "%s=%s\n", key, m.settings[key])
	}
	return text
}

func parseConfig(file []byte) (*config.Values, error) {
	settings, err := properties.Parse(file)
	if err != nil {
		return nil, err
	}
	values, _, err := config.ParseBroker(settings)
	return values, err
}
