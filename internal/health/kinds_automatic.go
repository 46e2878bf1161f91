package health

// automaticKinds are the problems of automatic balancing.
func automaticKinds() []Description {
	return []Description{}
}
