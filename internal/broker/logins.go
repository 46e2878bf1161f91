package broker

import (
	"gregor/internal/auth/login"
	"gregor/internal/metadata"
	"gregor/internal/network/server"
)

// loginsFrom gives a table the users in this node's metadata, and returns [server.Options.Login].
func (n *node) loginsFrom(table *login.Table) func(listener string) server.Login {
	table.SetImage(n.credentialsImage)
	return func(listener string) server.Login {
		if logins := table.Of(listener); logins != nil {
			return logins
		}
		return nil
	}
}

// deletedIn returns [server.Options.IsDeleted] for the logins of a table.
func deletedIn(table *login.Table) func(server.Credential) bool {
	return func(c server.Credential) bool {
		logins := table.Of(c.Listener)
		return logins != nil && logins.IsDeleted(c.Mechanism, c.Name, c.IsToken)
	}
}

// SetCredentials puts the users and tokens of an image in force, also for open connections.
func (n *node) SetCredentials(image *metadata.Image) {
	n.credentials.Store(image)
	n.server.RecheckLogins()
}

// credentialsImage returns the newest metadata. n.image may lack the image that is being published.
func (n *node) credentialsImage() *metadata.Image {
	image := n.image()
	if newer := n.credentials.Load(); newer != nil && newer.Offset() > image.Offset() {
		return newer
	}
	return image
}
