package clusterdir

import (
	"net"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/config"
)

// Listener is an address as it stands in a file: that of a Kafka listener, or of an HTTP port with its scheme as the name.
type Listener struct {
	Name string
	Host string
	Port int
}

// ClientsListener is the listener for the clients of a secured cluster.
const ClientsListener = "CLIENTS"

// httpKeys are the settings with the HTTP ports of a node.
var httpKeys = []string{"web.listener", "web.console.listener", "schema.registry.listener"}

// Address returns host:port.
func (l Listener) Address() string {
	if hasReference(l.Host) {
		return l.Host + ":" + strconv.Itoa(l.Port)
	}
	return net.JoinHostPort(l.Host, strconv.Itoa(l.Port))
}

// JoinListeners returns the value of a setting.
func JoinListeners(listeners ...Listener) string {
	var entries []string
	for _, l := range listeners {
		entries = append(entries, l.Name+"://"+l.Address())
	}
	return strings.Join(entries, ",")
}

// parseListener returns only the name if the port is missing, or comes from a config provider.
func parseListener(entry string) (l Listener, ok bool) {
	name, address, _ := strings.Cut(strings.TrimSpace(entry), "://")
	colon := strings.LastIndex(address, ":")
	port, err := strconv.Atoi(strings.TrimSuffix(address[colon+1:], "/"))
	if colon < 0 || err != nil {
		return Listener{Name: name}, false
	}
	return Listener{name, strings.Trim(address[:colon], "[]"), port}, true
}

func hasReference(value string) bool { return strings.Contains(value, "${") }

// Listeners returns the addresses in these settings.
func (n *Node) Listeners(keys ...string) (all []Listener) {
	for _, key := range keys {
		for entry := range strings.SplitSeq(n.Get(key), ",") {
			if l, ok := parseListener(entry); ok {
				all = append(all, l)
			}
		}
	}
	return all
}

// advertised returns the listener with this name, or else the first one.
func (n *Node) advertised(name string) Listener {
	all := append(n.Listeners("advertised.listeners", "listeners"), Listener{})
	return all[max(0, slices.IndexFunc(all, func(l Listener) bool { return name != "" && strings.EqualFold(l.Name, name) }))]
}

// ForClients returns where clients reach the node.
func (n *Node) ForClients() Listener { return n.advertised(ClientsListener) }

// Host returns the name by which the other nodes know the node's machine.
func (n *Node) Host() string { return n.advertised(n.Get("inter.broker.listener.name")).Host }

func sameMachine(a, b string) bool {
	return strings.EqualFold(a, b) || config.IsLoopback(a) && config.IsLoopback(b)
}

// bindHost is the host that a node listens at: localhost only, or all addresses of a machine that others know by a name.
func bindHost(host string) string {
	if config.IsLoopback(host) {
		return host
	}
	return ""
}
