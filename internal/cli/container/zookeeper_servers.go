package container

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/zookeeper"
)

// readServers removes the list of servers from the settings, and refuses an ensemble. As in
// ZooKeeper, a list of one server means standalone.
func (z *ZooKeeper) readServers() error {
	servers, err := z.takeServers()
	if err != nil || len(servers) == 0 {
		return err
	}
	first := slices.Min(slices.Collect(maps.Keys(servers)))
	if len(servers) > 1 {
		return fmt.Errorf("ZOOKEEPER_SERVERS, ZOO_SERVERS or the lines server.N name %d servers: %w. "+
			"If gregor's image has run this ensemble before, keep the server with the id %d, which has all the data",
			len(servers), zookeeper.ErrEnsemble, first)
	}
	if self := servers[first]; self.port != "" {
		z.setDefault("clientPort", self.port, "")
		z.setDefault("clientPortAddress", self.host, "")
	}
	return nil
}

// clientAddress is where a server listens for clients. Both parts are optional.
type clientAddress struct{ host, port string }

// takeServers returns the servers by id. Each is written as
// [server.ID=]HOST:PORT[:PORT][:TYPE][::ID][;[HOST:]PORT], and the default id is its position.
func (z *ZooKeeper) takeServers() (map[int]clientAddress, error) {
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
	format := regexp.MustCompile(`^(?:server\.(\d+)=)?(?:\[.+?\]|[^:]+):\d+(?::\d+)?(?::[a-z]+)?(?:::(\d+))?(?:;(?:(.+):)?(\d+))?;?$`)
	servers := map[int]clientAddress{}
	for i, entry := range entries {
		parts := format.FindStringSubmatch(strings.Trim(entry, `"'`))
		if parts == nil {
			return nil, fmt.Errorf("the list of ZooKeeper's servers has %.200q; write HOST:2888:3888, or remove the list", entry)
		}
		id, _ := strconv.Atoi(cmp.Or(parts[1], parts[2], strconv.Itoa(i+1)))
		servers[id] = clientAddress{host: strings.Trim(parts[3], "[]"), port: parts[4]}
	}
	return servers, nil
}
