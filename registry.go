package gregor

import "strings"

const registryKey = "schema.registry.listener"

// RegistryURL returns the address of the schema registry, such as http://127.0.0.1:41234, or "" if
// it is off.
func (b *Broker) RegistryURL() string { return b.node.RegistryURL() }

// RegistryURL returns the address of the node's schema registry, or "" without
// [ClusterConfig.SchemaRegistry]. The address does not change when the node restarts.
func (n *Node) RegistryURL() string { return n.registryURL }

// RegistryURLs returns [Node.RegistryURL] of all nodes, or nil if the registry is off. Each address
// accepts reads and writes.
func (c *Cluster) RegistryURLs() []string {
	var urls []string
	for _, n := range c.nodes {
		if n.registryURL != "" {
			urls = append(urls, n.registryURL)
		}
	}
	return urls
}

// newRegistryURL reserves a port for the schema registry of a node. It returns "" if the registry
// is off.
func (c ClusterConfig) newRegistryURL(n *Node) (string, error) {
	if !c.SchemaRegistry {
		return "", nil
	}
	addr, err := n.machine.NewAddr()
	if c.TLS {
		return "https://" + addr, err
	}
	return "http://" + addr, err
}

// addRegistry adds the settings of the schema registry to p.
//
// With TLS the nodes require certificates from each other, so the registry would consider the
// cluster secured and require a login. If the caller has asked only for encryption, addRegistry
// therefore makes the login optional.
func (c ClusterConfig) addRegistry(p map[string]string, url string) {
	p[registryKey] = url
	if !c.TLS || len(c.Users) > 0 {
		return
	}
	for key := range p {
		if key == "authorizer.class.name" || strings.HasSuffix(key, "ssl.client.auth") ||
			strings.HasPrefix(key, "schema.registry.authentication") {
			return
		}
	}
	p["schema.registry.authentication"] = "optional"
}
