package gregor

import "strings"

const registryKey = "schema.registry.listener"

// RegistryURL returns the address of the schema registry, such as http://127.0.0.1:41234, or "" if it is off.
func (b *Broker) RegistryURL() string { return b.node.RegistryURL() }

// RegistryURL returns the address of the node's schema registry, or "" without [ClusterConfig.SchemaRegistry]. The node keeps it while
// it is down.
func (n *Node) RegistryURL() string { return n.registryURL }

// RegistryURLs returns [Node.RegistryURL] of all nodes, or nil. Each of them takes reads and writes.
func (c *Cluster) RegistryURLs() []string {
	var urls []string
	for _, n := range c.nodes {
		if n.registryURL != "" {
			urls = append(urls, n.registryURL)
		}
	}
	return urls
}

// newRegistryURL reserves a port for the registry of a node, if there is to be one.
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

// addRegistry adds the registry to the settings that a node has for its clients. With TLS the nodes will require certificates of each
// other, which alone would close the registry. So it is opened if the caller has asked for nothing but encryption.
func (c ClusterConfig) addRegistry(p map[string]string, url string) {
	p[registryKey] = url
	if !c.TLS || len(c.Users) > 0 {
		return
	}
	for key := range p {
		if key == "authorizer.class.name" || strings.HasSuffix(key, "ssl.client.auth") || strings.HasPrefix(key, "schema.registry.authentication") {
			return
		}
	}
	p["schema.registry.authentication"] = "optional"
}
