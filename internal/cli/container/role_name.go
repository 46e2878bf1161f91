package container

import (
	"context"
	"net"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"time"

	"gregor/internal/cli/container/images"
)

// dockerDNS is the address at which Docker resolves the names of containers and services.
const dockerDNS = "127.0.0.11"

// lookupTimeout limits each question to Docker's DNS. Docker answers for its own names at once, but
// passes other names on to a server that may be silent.
const lookupTimeout = time.Second

// RoleOfName returns the role that the name of the container or of its service suggests, or "". The
// images of ZooKeeper need no variable, so their name is often the only difference from a broker.
func (c *Container) RoleOfName(ctx context.Context) images.Role {
	host := c.env["HOSTNAME"]
	resolvers, _ := os.ReadFile(c.path("/etc/resolv.conf"))
	if !slices.Contains(strings.Fields(string(resolvers)), dockerDNS) {
		return roleIn(host)
	}
	name := host
	own := addressesOf(ctx, host)
	if roleIn(name) == "" && len(own) > 0 {
		name = withoutProject(containerName(ctx, own[0]))
	}
	// With container_name, the name of the service is not part of the container's name.
	isUnclear := roleIn(name) == "" || roleIn(name) == images.Broker && strings.Contains(name, "zoo")
	isOwn := func(address string) bool { return slices.Contains(own, address) }
	if isUnclear && slices.ContainsFunc(addressesOf(ctx, "zookeeper."), isOwn) {
		return images.ZooKeeper
	}
	return roleIn(name)
}

func addressesOf(ctx context.Context, name string) []string {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	answers, _ := net.DefaultResolver.LookupHost(ctx, name)
	return answers
}

// containerName asks Docker's DNS for the name of an address, and returns CONTAINER.NETWORK or "".
// It runs getent, because Go's resolver would answer from /etc/hosts, which has only the host name.
func containerName(ctx context.Context, address string) string {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	output, _ := exec.CommandContext(ctx, "getent", "-s", "dns", "hosts", address).Output()
	if words := strings.Fields(string(output)); len(words) > 1 {
		return words[1]
	}
	return ""
}

// withoutProject turns PROJECT-SERVICE-1.PROJECT_default into SERVICE-1. The project of Compose is
// named after a directory, and says nothing about one service.
func withoutProject(name string) string {
	container, network, _ := strings.Cut(name, ".")
	if end := strings.LastIndex(network, "_"); end > 0 && len(container) > end+1 && container[:end] == network[:end] {
		return container[end+1:]
	}
	return container
}

// roleIn returns the role of the last word in a name that suggests one, or "". So kafka-zookeeper-1
// is ZooKeeper, and zookeeper-kafka-1 is a broker.
func roleIn(name string) (role images.Role) {
	name, _, _ = strings.Cut(strings.ToLower(name), ".")
	name = regexp.MustCompile(`(schema|\bno|_no|without)[-_]`).ReplaceAllString(name, "$1") // as in kafka-no-zookeeper
	for _, word := range strings.FieldsFunc(name, func(r rune) bool { return r == '-' || r == '_' }) {
		// Allow two digits at most, because the random end of a pod's name may look like zk742.
		letters := strings.TrimRight(word, "0123456789")
		if len(word) > len(letters)+2 {
			continue
		}
		switch letters {
		case "zookeeper", "zoo", "zk", "zkserver", "zknode", "zoonode":
			role = images.ZooKeeper
		case "schemaregistry":
			role = images.Registry
		case "kafka", "broker", "controller", "gregor":
			role = images.Broker
		}
	}
	return role
}
