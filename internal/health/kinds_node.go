package health

// nodeKinds are the problems of starts, the metadata log, ZooKeeper, listeners and logins.
func nodeKinds() []Description {
	return []Description{}
}
