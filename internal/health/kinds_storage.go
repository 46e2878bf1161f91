package health

// storageKinds are the problems of logs, replicas and coordinators.
func storageKinds() []Description {
	return []Description{}
}
