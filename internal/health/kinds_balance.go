package health

// balanceKinds are the problems of the spread of replicas, and of their moves.
func balanceKinds() []Description {
	return []Description{}
}
