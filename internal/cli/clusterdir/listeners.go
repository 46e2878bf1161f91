package clusterdir

import (
	"net"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/config"
)

// Listener is a NAME://host:port entry in a properties file. For an HTTP port, Name is the URL
// scheme.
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

// JoinListeners formats listeners as a comma-separated property value.
func JoinListeners(listeners ...Listener) string {
	var entries []string
	for _, l := range listeners {
		entries = append(entries, l.Name+"://"+l.Address())
	}
	return strings.Join(entries, ",")
}

// parseListener parses NAME://host:port. If the port is missing or comes from a config provider, it
// returns only the name, and false.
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

// Listeners parses the listeners in the given properties. It skips entries without a numeric port.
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

// ForClients returns the listener that clients connect to.
func (n *Node) ForClients() Listener { return n.advertised(ClientsListener) }

// Host returns the name by which the other nodes know the node's machine.
func (n *Node) Host() string { return n.advertised(n.Get("inter.broker.listener.name")).Host }

func sameMachine(a, b string) bool {
	return strings.EqualFold(a, b) || config.IsLoopback(a) && config.IsLoopback(b)
}

// bindHost returns the host to listen on for an advertised host: the same host if it is a loopback
// address, and otherwise "" for all interfaces.
func bindHost(host string) string {
	if config.IsLoopback(host) {
		return host
	}
	return ""
}
