package config

import (
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
)

// Listener is an address where a node listens, or that it advertises.
type Listener struct {
	Name     string // Name is in upper case.
	Host     string // An empty Host means all interfaces.
	Port     int    // Listening on port 0 picks any free port.
	Protocol string // PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL
}

// Addr returns host:port as package net expects it.
func (l Listener) Addr() string { return net.JoinHostPort(l.Host, strconv.Itoa(l.Port)) }

func (l Listener) String() string { return l.Name + "://" + l.Addr() }

// Listeners combines the listener settings of a broker.
type Listeners struct {
	// Broker contains the listeners for clients and other brokers.
	Broker []Listener
	// Controller contains the listeners that controller.listener.names lists.
	Controller []Listener
	// Advertised contains the addresses that clients are given. Port 0 stands for the port that the
	// listener of the same name has bound.
	Advertised []Listener
	// InterBroker names the listener for other brokers. It is empty if this node is not a broker.
	InterBroker string
	// ControlPlane names the listener on which brokers reach the active controller in ZooKeeper
	// mode. Usually it is InterBroker.
	ControlPlane string

	// AdvertisedController contains the advertised addresses of the controller listeners, in the
	// order of controller.listener.names.
	AdvertisedController []Listener
	// ControllerIsGiven is set if advertised.listeners contains the first controller listener.
	// Otherwise its address is derived from other settings.
	ControllerIsGiven bool
	// Unused lists the broker listeners in advertised.listeners if this node is only a controller,
	// and therefore ignores them.
	Unused string
}

// SecurityProtocols lists the protocols that a listener can have.
var SecurityProtocols = []string{"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"}

// parseListener parses NAME://host:port. The host may be empty. IPv6 addresses are in brackets.
func parseListener(key, text string) (Listener, error) {
	bad := func(reason string) (Listener, error) {
		return Listener{}, &Error{Key: key, Value: &text, Reason: reason}
	}
	name, addr, ok := strings.Cut(text, "://")
	if !ok || name == "" {
		return bad("expected NAME://host:port, such as PLAINTEXT://localhost:9092")
	}
	for _, r := range name {
		if !(r == '_' || r == '-' || r == '.' || '0' <= r && r <= '9' || 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z') {
			return bad(fmt.Sprintf("listener name %q may only have letters, digits, '_', '-' and '.'", name))
		}
	}
	colon := strings.LastIndexByte(addr, ':')
	if colon < 0 {
		return bad("the port is missing; expected NAME://host:port")
	}
	host, portText := addr[:colon], addr[colon+1:]
	port, err := strconv.ParseUint(portText, 10, 16)
	if err != nil {
		return bad(fmt.Sprintf("port %q is not a number from 0 to 65535", portText))
	}
	if strings.HasPrefix(host, "[") {
		if !strings.HasSuffix(host, "]") {
			return bad("the ']' of the IPv6 address is missing")
		}
		host = host[1 : len(host)-1]
		ip, _, _ := strings.Cut(host, "%")
		if net.ParseIP(ip) == nil || !strings.Contains(ip, ":") {
			return bad(fmt.Sprintf("%q is not an IPv6 address", host))
		}
	} else if strings.Contains(host, ":") {
		return bad("write an IPv6 address in brackets: NAME://[::1]:9092")
	}
	for _, r := range host {
		if r <= ' ' || r == '/' || r == 0x7f || r > 0x7f {
			return bad(fmt.Sprintf("host %q has an invalid character", host))
		}
	}
	return Listener{Name: strings.ToUpper(name), Host: host, Port: int(port)}, nil
}

// protocolMap parses listener.security.protocol.map. If it is not set, controller listeners use
// PLAINTEXT.
func (v *Values) protocolMap() (map[string]string, error) {
	const key = "listener.security.protocol.map"
	m := map[string]string{}
	for _, pair := range splitList(v.String(key)) {
		name, protocol, ok := strings.Cut(pair, ":")
		name, protocol = strings.ToUpper(strings.TrimSpace(name)), strings.ToUpper(strings.TrimSpace(protocol))
		if !ok || name == "" {
			return nil, &Error{Key: key, Value: &pair, Reason: "expected NAME:PROTOCOL, such as CLIENTS:PLAINTEXT"}
		}
		if !slices.Contains(SecurityProtocols, protocol) {
			return nil, &Error{Key: key, Value: &pair, Reason: "the protocol must be one of " + strings.Join(SecurityProtocols, ", ")}
		}
		if _, twice := m[name]; twice {
			return nil, &Error{Key: key, Value: &pair, Reason: "listener " + name + " is mapped twice"}
		}
		m[name] = protocol
	}
	if v.Source(key) == SourceDefault {
		for _, name := range v.List("controller.listener.names") {
			name = strings.ToUpper(name)
			if m[name] == "" {
				m[name] = "PLAINTEXT"
			}
		}
	}
	return m, nil
}

// ListenersNamed returns the entries of the setting listeners that have this name: none, one, or
// one each for IPv4 and IPv6.
func (v *Values) ListenersNamed(name string) []Listener {
	// Invalid values were refused when v was parsed.
	protocols, _ := v.protocolMap()
	all, _ := v.parseListeners("listeners", protocols)
	return slices.DeleteFunc(all, func(l Listener) bool { return l.Name != name })
}

// IsOfControllers reports whether a listener is one of controller.listener.names.
func (v *Values) IsOfControllers(listener string) bool {
	return slices.ContainsFunc(v.List("controller.listener.names"), func(name string) bool { return strings.EqualFold(name, listener) })
}

// IsBetweenNodes reports whether other nodes connect to a listener.
func (ls *Listeners) IsBetweenNodes(l Listener) bool {
	return l.Name == ls.InterBroker || l.Name == ls.ControlPlane || slices.Contains(ls.Controller, l)
}

// ControllerListener is the name and protocol of the listener by which this node reaches the active
// controller. On ZooKeeper that is one of the brokers' listeners.
func (v *Values) ControllerListener() Listener {
	protocols, err := v.protocolMap()
	if err != nil {
		return Listener{} // ParseBroker has already rejected an invalid map.
	}
	name := "CONTROLLER"
	if v.OnZooKeeper() {
		if ls, err := v.Listeners(); err == nil {
			name = ls.ControlPlane
		}
	} else if names := v.List("controller.listener.names"); len(names) > 0 {
		name = strings.ToUpper(names[0])
	}
	return Listener{Name: name, Protocol: protocols[name]}
}

// parseListeners parses a list of listeners and sets their protocols.
func (v *Values) parseListeners(key string, protocols map[string]string) ([]Listener, error) {
	var list []Listener
	for _, text := range v.List(key) {
		l, err := parseListener(key, text)
		if err != nil {
			return nil, err
		}
		l.Protocol = protocols[l.Name]
		if l.Protocol == "" {
			return nil, &Error{
				Key:   key,
				Value: &text,
				Reason: fmt.Sprintf("no security protocol for listener %s; add %s:PLAINTEXT to listener.security.protocol.map",
					l.Name, l.Name),
			}
		}
		list = append(list, l)
	}
	return list, nil
}

// Listeners parses the listener settings and checks that they are consistent. It does not resolve
// names or open ports.
func (v *Values) Listeners() (*Listeners, error) {
	protocols, err := v.protocolMap()
	if err != nil {
		return nil, err
	}
	all, err := v.parseListeners("listeners", protocols)
	if err != nil {
		return nil, err
	}
	text, _ := v.Text("listeners")
	if len(all) == 0 {
		return nil, &Error{Key: "listeners", Value: &text, Reason: "at least one listener is required, such as PLAINTEXT://:9092"}
	}
	for i, l := range all {
		for _, other := range all[:i] {
			if l.Name == other.Name && !bothFamilies(l, other) {
				return nil, &Error{
					Key:    "listeners",
					Value:  &text,
					Reason: "listener " + l.Name + " is listed twice; each listener needs its own name",
				}
			}
			if l.Port != 0 && l.Port == other.Port && overlap(l.Host, other.Host) {
				return nil, &Error{
					Key:    "listeners",
					Value:  &text,
					Reason: fmt.Sprintf("%s and %s have the same port %d", other.Name, l.Name, l.Port),
				}
			}
		}
	}

	ls := &Listeners{}
	for _, l := range all {
		if v.IsOfControllers(l.Name) {
			ls.Controller = append(ls.Controller, l)
		} else {
			ls.Broker = append(ls.Broker, l)
		}
	}
	if err := v.checkControllerListeners(ls); err != nil {
		return nil, err
	}
	if len(ls.Broker) == 0 && v.Roles().Broker {
		return nil, &Error{
			Key:    "listeners",
			Value:  &text,
			Reason: "all listeners are in controller.listener.names; a broker also needs one for clients",
		}
	}
	if err := v.advertised(ls, protocols); err != nil {
		return nil, err
	}
	if len(ls.Broker) == 0 {
		return ls, nil
	}
	if ls.InterBroker, err = v.interBroker(ls); err != nil {
		return nil, err
	}
	if ls.ControlPlane, err = v.controlPlane(ls); err != nil {
		return nil, err
	}
	return ls, nil
}

// InterBrokerListener returns the name of the listener for other brokers, or "" if this node is not
// a broker.
func (v *Values) InterBrokerListener() string {
	if ls, err := v.Listeners(); err == nil {
		return ls.InterBroker
	}
	return ""
}

// advertised parses advertised.listeners. If that setting is absent, the bound listeners are
// advertised, with this machine's host name in place of an empty host. The same applies to
// controller listeners that the setting omits.
func (v *Values) advertised(ls *Listeners, protocols map[string]string) error {
	const key = "advertised.listeners"
	given, err := v.parseListeners(key, protocols)
	if err != nil {
		return err
	}
	text, _ := v.Text(key)
	var forBrokers, forControllers []Listener
	for _, l := range given {
		if v.IsOfControllers(l.Name) {
			forControllers = append(forControllers, l)
		} else {
			forBrokers = append(forBrokers, l)
		}
	}
	order := v.List("controller.listener.names")
	rank := func(l Listener) int {
		return slices.IndexFunc(order, func(name string) bool { return strings.EqualFold(name, l.Name) })
	}
	ls.ControllerIsGiven = slices.ContainsFunc(forControllers, func(l Listener) bool { return rank(l) == 0 })
	for _, l := range ls.Controller {
		if !slices.ContainsFunc(forControllers, func(o Listener) bool { return o.Name == l.Name }) {
			if l.Host == "0.0.0.0" || l.Host == "::" {
				l.Host = "" // a wildcard cannot be advertised, so treat the host as unset
			}
			if l.Host == "" && rank(l) == 0 {
				l.Host = v.ownVoterHost()
			}
			forControllers = append(forControllers, l)
		}
	}
	slices.SortStableFunc(forControllers, func(a, b Listener) int { return rank(a) - rank(b) })
	if len(given) == 0 {
		forBrokers, text = ls.Broker, ""
	}
	// A dedicated controller ignores advertised broker listeners, so that all nodes can share one
	// file.
	if !v.Roles().Broker {
		ls.Unused, forBrokers = names(forBrokers), nil
	}
	if len(ls.Controller) > 0 {
		if ls.AdvertisedController, err = advertise(key, text, forControllers, ls.Controller); err != nil {
			return err
		}
	}
	if ls.Advertised, err = advertise(key, text, forBrokers, ls.Broker); err != nil {
		return err
	}
	if len(ls.Advertised) == 0 && len(ls.Broker) > 0 {
		return &Error{Key: key, Value: &text, Reason: "at least one listener for clients is required"}
	}
	return nil
}

// advertise validates the given advertised listeners, and fills in missing hosts and ports. The
// text argument is the value of advertised.listeners, or "" if that is not set.
func advertise(key, text string, given, listeners []Listener) (list []Listener, err error) {
	for _, l := range given {
		i := slices.IndexFunc(listeners, func(b Listener) bool { return b.Name == l.Name })
		if i < 0 {
			return nil, &Error{Key: key, Value: &text, Reason: fmt.Sprintf("%s is not one of the listeners: %s", l.Name, names(listeners))}
		}
		if l.Host == "0.0.0.0" || l.Host == "::" {
			if text != "" {
				return nil, &Error{
					Key:    key,
					Value:  &text,
					Reason: l.Host + " is not an address that a client can connect to; use a host name or address of this machine",
				}
			}
			return nil, &Error{
				Key:   "listeners",
				Value: new(l.String()),
				Reason: "clients cannot connect to " + l.Host +
					"; set advertised.listeners to a host name or address of this machine, such as " +
					l.Name + "://" + hostname() + ":" + strconv.Itoa(l.Port),
			}
		}
		if l.Host == "" {
			l.Host = hostname()
		}
		if l.Port == 0 && listeners[i].Port != 0 {
			l.Port = listeners[i].Port
		}
		if slices.ContainsFunc(list, func(o Listener) bool { return o.Name == l.Name }) {
			continue // The name has an IPv4 and an IPv6 address; advertise the first.
		}
		list = append(list, l)
	}
	return list, nil
}

func (v *Values) interBroker(ls *Listeners) (string, error) {
	const nameKey, protocolKey = "inter.broker.listener.name", "security.inter.broker.protocol"
	if name := strings.ToUpper(v.String(nameKey)); name != "" {
		if v.Source(protocolKey) != SourceDefault {
			return "", &Error{Key: nameKey, Value: &name, Reason: "set either this or " + protocolKey + ", not both"}
		}
		if !slices.ContainsFunc(ls.Advertised, func(l Listener) bool { return l.Name == name }) {
			return "", &Error{Key: nameKey, Value: &name, Reason: "must be the name of an advertised listener: " + names(ls.Advertised)}
		}
		return name, nil
	}
	protocol := v.String(protocolKey)
	for _, l := range ls.Advertised {
		if l.Name == protocol {
			return l.Name, nil
		}
	}
	if len(ls.Advertised) == 1 && v.Source(protocolKey) == SourceDefault {
		return ls.Advertised[0].Name, nil
	}
	return "", &Error{
		Key:    protocolKey,
		Value:  &protocol,
		Reason: "no advertised listener has this name; set " + nameKey + " to one of " + names(ls.Advertised),
	}
}

func names(ls []Listener) string {
	var s []string
	for _, l := range ls {
		s = append(s, l.Name)
	}
	return strings.Join(s, ", ")
}

// bothFamilies reports whether a and b use the same port, one on IPv4 and the other on IPv6
// (KIP-797). Such listeners may share a name.
func bothFamilies(a, b Listener) bool {
	x, y := net.ParseIP(a.Host), net.ParseIP(b.Host)
	return a.Port == b.Port && x != nil && y != nil && (x.To4() == nil) != (y.To4() == nil)
}

// overlap reports whether two listeners with the hosts a and b cannot share a port. They can only
// if one host is an IPv4 address and the other an IPv6 address.
func overlap(a, b string) bool {
	if a == b || a == "" || b == "" {
		return true
	}
	x, y := net.ParseIP(a), net.ParseIP(b)
	return x == nil || y == nil || (x.To4() == nil) == (y.To4() == nil)
}

func hostname() string {
	if h, err := os.Hostname(); err == nil && h != "" {
		return h
	}
	return "localhost"
}
