package node

import (
	"gregor/internal/registry/service"
	"gregor/internal/storage/log/logdirs"
)

// configureRegistry checks the settings of the schema registry. It opens nothing.
func (n *Node) configureRegistry() (err error) {
	n.registry, err = service.New(service.Options{
		Live: n.live, Listeners: n.listeners, Listen: n.openPort, Descriptors: logdirs.MaxConnections(),
		Audit: n.audit, Problems: &n.problems, Logger: n.logs.Part("registry"), Denials: n.logs.Denials(),
	})
	return err
}

// startRegistry serves the API, without waiting for the schemas to load. The broker must have
// caught up with the metadata, which has the users, the ACLs, and the listeners that were added at
// run time.
func (n *Node) startRegistry() {
	if n.registry == nil {
		return
	}
	n.broker.schemas.Start()
	n.registry.Start(service.Parts{Store: n.broker.schemas, Image: n.Image, Authorizer: n.plane.Authorizer()})
}

// RegistryURL returns the address of schema.registry.listener, or "".
func (n *Node) RegistryURL() string { return n.registry.URL() }
