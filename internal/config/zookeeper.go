package config

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"
)

// ZooKeeper has the ZooKeeper settings of a node.
type ZooKeeper struct {
	Connect           string        // zookeeper.connect: host:port, ... and an optional path
	SessionTimeout    time.Duration // zookeeper.session.timeout.ms
	ConnectionTimeout time.Duration // zookeeper.connection.timeout.ms, or SessionTimeout
	MaxInFlight       int           // zookeeper.max.in.flight.requests
	// GenerateBrokerID makes a node without an id obtain an id above ReservedMaxID.
	GenerateBrokerID bool
	ReservedMaxID    int32 // reserved.broker.max.id
}

// OnZooKeeper reports whether the cluster's metadata is in ZooKeeper.
func (v *Values) OnZooKeeper() bool { return v.String("zookeeper.connect") != "" }

// ZooKeeper returns the ZooKeeper settings. Call it only if OnZooKeeper returns true.
func (v *Values) ZooKeeper() ZooKeeper {
	z := ZooKeeper{
		Connect:           v.String("zookeeper.connect"),
		SessionTimeout:    v.Millis("zookeeper.session.timeout.ms"),
		ConnectionTimeout: v.Millis("zookeeper.connection.timeout.ms"),
		MaxInFlight:       v.Int("zookeeper.max.in.flight.requests"),
		GenerateBrokerID:  v.Bool("broker.id.generation.enable"),
		ReservedMaxID:     v.Int32("reserved.broker.max.id"),
	}
	if !v.Has("zookeeper.connection.timeout.ms") {
		z.ConnectionTimeout = z.SessionTimeout
	}
	return z
}

// defaultZooKeeperPort is used if zookeeper.connect has no port.
const defaultZooKeeperPort = 2181

// Servers parses Connect into addresses (host:port) and the path below which all data is stored.
// The path is "" for the root.
func (z ZooKeeper) Servers() (addrs []string, chroot string, err error) {
	bad := func(reason string) error {
		return &Error{
			Key:    "zookeeper.connect",
			Value:  &z.Connect,
			Reason: reason + "; expected host:port, ... and an optional path, such as zk1:2181,zk2:2181,zk3:2181/kafka",
		}
	}
	hosts, path, _ := strings.Cut(z.Connect, "/")
	path = strings.TrimRight(path, "/")
	if path != "" {
		chroot = "/" + path
	}
	if !IsZnodePath(chroot) {
		return nil, "", bad(fmt.Sprintf("%s is not a valid ZooKeeper path", chroot))
	}
	for text := range strings.SplitSeq(hosts, ",") {
		text = strings.TrimSpace(text)
		host, port := text, defaultZooKeeperPort
		if colon := strings.LastIndexByte(text, ':'); colon >= 0 &&
			(strings.HasSuffix(text[:colon], "]") || !strings.Contains(text[:colon], ":")) {
			n, err := strconv.ParseUint(text[colon+1:], 10, 16)
			if err != nil || n == 0 {
				return nil, "", bad(fmt.Sprintf("port %q is not a number from 1 to 65535", text[colon+1:]))
			}
			host, port = text[:colon], int(n)
		}
		if inner := strings.TrimPrefix(host, "["); inner != host && strings.HasSuffix(inner, "]") {
			host = strings.TrimSuffix(inner, "]")
		}
		if host == "" || strings.ContainsAny(host, " @[]") || strings.Contains(host, ":") && net.ParseIP(host) == nil {
			return nil, "", bad(fmt.Sprintf("%q is not a valid address", text))
		}
		addrs = append(addrs, net.JoinHostPort(host, strconv.Itoa(port)))
	}
	return addrs, chroot, nil
}

// checkZooKeeper checks settings that conflict with zookeeper.connect.
func checkZooKeeper(v *Values) error {
	refuse := func(key, reason string) error {
		text, _ := v.Text(key)
		return &Error{Key: key, Value: &text, Reason: reason}
	}
	z := v.ZooKeeper()
	switch {
	case v.Has("process.roles"):
		return refuse("process.roles",
			"stores the metadata on controllers, but zookeeper.connect stores it in ZooKeeper; remove one of them")
	case v.Bool("zookeeper.metadata.migration.enable"):
		return refuse("zookeeper.metadata.migration.enable",
			"migrating a running cluster away from ZooKeeper "+ErrNotYet.Error()+"; set it to false, and see gregor migrate to-controllers")
	case len(v.List("controller.listener.names")) > 0:
		return refuse("controller.listener.names",
			"on ZooKeeper one of the brokers is the controller and has no separate listener; "+
				"remove this setting and its listener, or zookeeper.connect")
	case z.SessionTimeout <= 0:
		return refuse("zookeeper.session.timeout.ms", "must be at least 1")
	case z.ConnectionTimeout <= 0:
		return refuse("zookeeper.connection.timeout.ms", "must be at least 1")
	}
	if _, ok := v.NodeID(); !ok && !z.GenerateBrokerID {
		return refuse("broker.id.generation.enable", "without generated ids broker.id must be set; give each broker its own number")
	}
	_, _, err := z.Servers()
	return err
}

// controlPlane returns the name of the listener where the active controller answers brokers:
// control.plane.listener.name if it is set (KIP-291), otherwise the inter-broker listener. It is
// only for nodes on ZooKeeper.
func (v *Values) controlPlane(ls *Listeners) (string, error) {
	const key = "control.plane.listener.name"
	name := strings.ToUpper(v.String(key))
	if name == "" || !v.OnZooKeeper() {
		return ls.InterBroker, nil
	}
	text, _ := v.Text(key)
	switch {
	case !slices.ContainsFunc(ls.Advertised, func(l Listener) bool { return l.Name == name }):
		return "", &Error{Key: key, Value: &text, Reason: "must be the name of an advertised listener: " + names(ls.Advertised)}
	case name == ls.InterBroker:
		return "", &Error{
			Key:    key,
			Value:  &text,
			Reason: "must differ from the inter-broker listener; remove this setting, or set inter.broker.listener.name to another listener",
		}
	}
	return name, nil
}

// IsZnodePath reports whether path is a valid znode path. No element may be empty, "." or "..", or
// contain an ASCII control character. The argument must start with a slash, or be "" for the root.
func IsZnodePath(path string) bool {
	isControl := func(r rune) bool { return r < ' ' || r == 0x7f }
	isInvalid := func(name string) bool { return name == "" || name == "." || name == ".." }
	return !strings.ContainsFunc(path, isControl) && !slices.ContainsFunc(strings.Split(path, "/")[1:], isInvalid)
}
