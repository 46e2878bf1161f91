package container

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Ensemble describes the containers that were written as one ensemble of ZooKeeper. gregor's server
// does not replicate, so the member with the lowest id serves, and the others relay to it.
type Ensemble struct {
	First   string // the host and the quorum port of the member that serves
	IsFirst bool
	// Elections has the election ports of the other members. Only Apache ZooKeeper opens them.
	Elections []string
}

// readEnsemble removes the servers from the settings, and sets z.Ensemble if there are several.
func (z *ZooKeeper) readEnsemble() error {
	servers, err := z.takeServers()
	if err != nil || len(servers) == 0 {
		return err
	}
	first := slices.Min(slices.Collect(maps.Keys(servers)))
	own := first
	if len(servers) > 1 {
		// There is no default id: all members would take it, and each would serve its own tree.
		own, err = strconv.Atoi(z.ownID())
		if _, isListed := servers[own]; err != nil || !isListed {
			return errors.New("the list of ZooKeeper's servers lacks the id of this one: " +
				"set ZOOKEEPER_SERVER_ID, ZOO_SERVER_ID or ZOO_MY_ID")
		}
		for _, key := range []string{"sslQuorum", "quorum.auth.enableSasl"} {
			if isYes(z.Properties[key]) {
				return fmt.Errorf("%s protects the connections in an ensemble, but gregor's server does not replicate; "+
					"keep the old image for these services", cmp.Or(z.variables[key], key))
			}
		}
		z.Ensemble = &Ensemble{First: servers[first].quorum, IsFirst: own == first}
		for id, other := range servers {
			if id != own {
				z.Ensemble.Elections = append(z.Ensemble.Elections, other.election)
			}
		}
		z.warn(fmt.Sprint("server.", first), "this ensemble is not replicated: only this member stores data, and the others pass their "+
			"clients on to it. If ZooKeeper must survive the loss of that member, keep the old image for these services")
	}
	if self := servers[own]; self.clientPort != "" {
		z.setDefault("clientPort", self.clientPort, "")
		z.setDefault("clientPortAddress", self.clientHost, "")
	}
	return nil
}

// ownID returns the server's id, from a variable or from the file myid.
func (z *ZooKeeper) ownID() string {
	id := cmp.Or(z.env["ZOOKEEPER_SERVER_ID"], z.env["ZOO_SERVER_ID"], z.env["ZOO_MY_ID"])
	places, _ := z.dataPlaces()
	for _, dir := range places.own {
		stored, _ := readSecret(z.path(dir + "/myid"))
		id = cmp.Or(id, stored)
	}
	return strings.TrimSpace(id)
}

type ensembleMember struct{ quorum, election, clientHost, clientPort string }

// takeServers returns the members by id. Each is written as
// [server.ID=]HOST:PORT[:PORT][:TYPE][::ID][;[HOST:]PORT], and the default id is its position.
func (z *ZooKeeper) takeServers() (map[int]ensembleMember, error) {
	entries := splitList(z.env["ZOOKEEPER_SERVERS"])
	// In ZOO_SERVERS a semicolon precedes either a port for clients, or the next server.
	nextServer := regexp.MustCompile(`;([^;,\s]+:\d+:\d+)`)
	entries = append(entries, strings.Fields(strings.ReplaceAll(nextServer.ReplaceAllString(z.env["ZOO_SERVERS"], " $1"), ",", " "))...)
	for _, key := range sortedNames(z.Properties) {
		if strings.HasPrefix(key, "server.") {
			entries = append(entries, key+"="+strings.TrimSpace(z.Properties[key]))
			delete(z.Properties, key)
		}
	}
	format := regexp.MustCompile(`^(?:server\.(\d+)=)?(\[.+?\]|[^:]+):(\d+)(?::(\d+))?(?::[a-z]+)?(?:::(\d+))?(?:;(?:(.+):)?(\d+))?;?$`)
	servers := map[int]ensembleMember{}
	for i, entry := range entries {
		parts := format.FindStringSubmatch(strings.Trim(entry, `"'`))
		if parts == nil {
			return nil, fmt.Errorf("the list of ZooKeeper's servers has %.200q; write HOST:2888:3888 for each server", entry)
		}
		id, _ := strconv.Atoi(cmp.Or(parts[1], parts[5], strconv.Itoa(i+1)))
		host := strings.Trim(parts[2], "[]")
		servers[id] = ensembleMember{
			quorum: net.JoinHostPort(host, parts[3]), election: net.JoinHostPort(host, parts[4]),
			clientHost: strings.Trim(parts[6], "[]"), clientPort: parts[7],
		}
	}
	return servers, nil
}
