package config

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
)

// Roles are the roles of a process (process.roles). A configuration without roles is a single node,
// which has both.
type Roles struct {
	Broker, Controller bool
}

func (r Roles) String() string {
	switch {
	case r.Broker && r.Controller:
		return "broker,controller"
	case r.Broker:
		return "broker"
	}
	return "controller"
}

// Voter is an entry of controller.quorum.voters.
type Voter struct {
	ID   int32
	Host string
	Port int
}

// Addr returns host:port as package net expects it.
func (v Voter) Addr() string { return net.JoinHostPort(v.Host, strconv.Itoa(v.Port)) }

func (v Voter) String() string { return fmt.Sprintf("%d@%s", v.ID, v.Addr()) }

// Quorum describes how a node finds the controllers: through a fixed list of voters, or through
// bootstrap servers from which it learns the voters (KIP-853). For a single node both lists may be
// empty.
type Quorum struct {
	Voters    []Voter  // controller.quorum.voters
	Bootstrap []string // controller.quorum.bootstrap.servers, host:port
}

// Roles returns process.roles. With ZooKeeper every node is a broker and can become the active
// controller.
func (v *Values) Roles() Roles {
	if !v.Has("process.roles") {
		return Roles{Broker: true, Controller: true}
	}
	roles := v.List("process.roles")
	return Roles{Broker: slices.Contains(roles, "broker"), Controller: slices.Contains(roles, "controller")}
}

// IsAlone reports whether this node is the only member of its controller quorum.
func (v *Values) IsAlone() bool {
	if !v.Roles().Controller || v.OnZooKeeper() {
		return false
	}
	q, err := v.Quorum()
	if err != nil || len(q.Bootstrap) > 1 {
		return false
	}
	if len(q.Voters) > 0 {
		return len(q.Voters) == 1
	}
	// A single entry in controller.quorum.bootstrap.servers is ambiguous. It may be this node's own
	// address, or the address of an existing quorum that this node should join. If process.roles is
	// not set, assume that the address is this node's own.
	return len(q.Bootstrap) == 0 || !v.Has("process.roles")
}

// Quorum parses controller.quorum.voters and controller.quorum.bootstrap.servers.
func (v *Values) Quorum() (Quorum, error) {
	const votersKey, serversKey = "controller.quorum.voters", "controller.quorum.bootstrap.servers"
	voters, err := ParseVoters(v.List(votersKey))
	q := Quorum{Voters: voters}
	if err != nil {
		return q, err
	}
	for _, text := range v.List(serversKey) {
		host, port, reason := splitAddr(text)
		if reason != "" {
			return q, &Error{Key: serversKey, Value: &text, Reason: reason + "; expected host:port, such as localhost:9093"}
		}
		if addr := net.JoinHostPort(host, strconv.Itoa(port)); !slices.Contains(q.Bootstrap, addr) {
			q.Bootstrap = append(q.Bootstrap, addr)
		}
	}
	return q, nil
}

// ParseVoters parses the entries of controller.quorum.voters.
func ParseVoters(entries []string) (voters []Voter, err error) {
	const votersKey = "controller.quorum.voters"
	for _, text := range entries {
		id, addr, ok := strings.Cut(text, "@")
		n, err := strconv.ParseInt(id, 10, 32)
		host, port, hostErr := splitAddr(addr)
		if !ok || err != nil || n < 0 || hostErr != "" {
			return voters, &Error{Key: votersKey, Value: &text, Reason: "expected id@host:port, such as 1@localhost:9093"}
		}
		for _, other := range voters {
			if other.ID == int32(n) {
				return voters, &Error{
					Key:    votersKey,
					Value:  &text,
					Reason: fmt.Sprintf("voter %d is listed twice; each node needs its own id", n),
				}
			}
			if other.Host == host && other.Port == port {
				return voters, &Error{
					Key:    votersKey,
					Value:  &text,
					Reason: fmt.Sprintf("voters %d and %d have the same address", other.ID, n),
				}
			}
		}
		voters = append(voters, Voter{ID: int32(n), Host: host, Port: port})
	}
	return voters, nil
}

// ownVoterHost returns the host of this node's entry in controller.quorum.voters, or "" if there is
// no such entry.
func (v *Values) ownVoterHost() string {
	q, _ := v.Quorum() // checkRoles reports the error
	own, known := v.NodeID()
	for _, voter := range q.Voters {
		if known && voter.ID == own {
			return voter.Host
		}
	}
	return ""
}

// splitAddr parses host:port of another node. reason says what is wrong, or is empty.
func splitAddr(text string) (host string, port int, reason string) {
	host, portText, err := net.SplitHostPort(text)
	if err != nil {
		return "", 0, "not a valid address"
	}
	n, err := strconv.ParseUint(portText, 10, 16)
	switch {
	case err != nil || n == 0:
		return "", 0, fmt.Sprintf("port %q is not a number from 1 to 65535", portText)
	case host == "" || strings.ContainsAny(host, " /@"):
		return "", 0, "the host is missing"
	case host == "0.0.0.0" || host == "::":
		return "", 0, host + " is not an address that other nodes can connect to"
	}
	return host, int(n), ""
}

// checkRoles checks that roles, voters and the id of this node are consistent.
func checkRoles(v *Values) error {
	const rolesKey, votersKey, serversKey = "process.roles", "controller.quorum.voters", "controller.quorum.bootstrap.servers"
	if v.OnZooKeeper() {
		return checkZooKeeper(v)
	}
	rolesText, _ := v.Text(rolesKey)
	if v.Has(rolesKey) && len(v.List(rolesKey)) == 0 {
		return &Error{Key: rolesKey, Value: &rolesText, Reason: "a node needs at least one role"}
	}
	q, err := v.Quorum()
	if err != nil {
		return err
	}
	votersText, _ := v.Text(votersKey)
	serversText, _ := v.Text(serversKey)
	roles := v.Roles()
	switch {
	case !v.Has(rolesKey) && len(q.Voters) > 1:
		return &Error{
			Key:    votersKey,
			Value:  &votersText,
			Reason: "with several voters process.roles must be set; use process.roles=broker,controller, controller or broker",
		}
	case !v.Has(rolesKey) && len(q.Bootstrap) > 1:
		return &Error{
			Key:    serversKey,
			Value:  &serversText,
			Reason: "with several controllers process.roles must be set; use process.roles=broker,controller, controller or broker",
		}
	case !roles.Controller && len(q.Voters) == 0 && len(q.Bootstrap) == 0:
		return &Error{
			Key:   rolesKey,
			Value: &rolesText,
			Reason: "a node that is only a broker must know the controllers; set " + serversKey +
				" to their addresses (host:port, ...), or " + votersKey + " to all of them (id@host:port, ...)",
		}
	}
	own, known := v.NodeID()
	if !known || len(q.Voters) == 0 {
		return nil
	}
	votes := slices.ContainsFunc(q.Voters, func(o Voter) bool { return o.ID == own })
	switch {
	case roles.Controller && !votes && len(q.Voters) == 1:
		return &Error{
			Key:    votersKey,
			Value:  &votersText,
			Reason: fmt.Sprintf("the only voter must be this node, node.id=%d; name the others too if there are several", own),
		}
	case roles.Controller && !votes:
		return &Error{
			Key:   votersKey,
			Value: &votersText,
			Reason: fmt.Sprintf(
				"this node, node.id=%d, has the role controller and must be one of the voters; add it to the list of every node, or set process.roles=broker",
				own),
		}
	case !roles.Controller && votes:
		return &Error{
			Key:   votersKey,
			Value: &votersText,
			Reason: fmt.Sprintf(
				"this node, node.id=%d, has only the role broker and must not be a voter; give it another node.id, or set process.roles=broker,controller",
				own),
		}
	}
	return nil
}

// checkControllerListeners checks that a node has controller listeners if and only if it is a
// controller.
func (v *Values) checkControllerListeners(ls *Listeners) error {
	const key = "controller.listener.names"
	text, _ := v.Text(key)
	roles := v.Roles()
	listeners, _ := v.Text("listeners")
	switch {
	case v.OnZooKeeper():
		return nil
	case !roles.Controller && len(v.List(key)) == 0:
		return &Error{
			Key:    key,
			Value:  &text,
			Reason: "a node that is only a broker needs the name of the controllers' listener, such as CONTROLLER",
		}
	case !roles.Controller && len(ls.Controller) > 0:
		return &Error{
			Key:   "listeners",
			Value: &listeners,
			Reason: fmt.Sprintf(
				"%s is a controller listener, but this node is only a broker; remove it, or set process.roles=broker,controller",
				ls.Controller[0].Name),
		}
	case roles.Controller && !roles.Broker && len(ls.Broker) > 0:
		return &Error{
			Key:   "listeners",
			Value: &listeners,
			Reason: fmt.Sprintf(
				"%s is not a controller listener, but this node is only a controller; list it in controller.listener.names, remove it, or set process.roles=broker,controller",
				ls.Broker[0].Name),
		}
	case v.IsAlone() && roles.Broker:
		return nil // a single node needs no controller listener
	case roles.Controller && len(v.List(key)) == 0:
		return &Error{
			Key:    key,
			Value:  &text,
			Reason: "a controller needs a listener for the other nodes: add CONTROLLER://:PORT to listeners and set controller.listener.names=CONTROLLER",
		}
	case roles.Controller && len(ls.Controller) == 0:
		return &Error{
			Key:   "listeners",
			Value: &listeners,
			Reason: fmt.Sprintf(
				"a controller needs a listener for the other nodes: add %[1]s://:PORT, because controller.listener.names=%[1]s",
				strings.ToUpper(v.List(key)[0])),
		}
	}
	return nil
}
