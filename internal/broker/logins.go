package broker

import (
	"gregor/internal/auth/login"
	"gregor/internal/network/server"
)

// loginsFrom gives a table the users in this node's metadata, and returns [server.Options.Login].
func (n *node) loginsFrom(table *login.Table) func(listener string) server.Login {
	table.SetImage(n.image)
	return func(listener string) server.Login {
		if logins := table.Of(listener); logins != nil {
			return logins
		}
		return nil
	}
}
