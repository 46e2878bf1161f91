package authorize

// These bit fields (KIP-430) list all ACL operations that apply to each type of resource. Without
// an authorizer, a client may perform all of them.
const (
	// create, alter, describe, cluster action, describe and alter configs, idempotent write
	clusterOperations = 1<<5 | 1<<7 | 1<<8 | 1<<9 | 1<<10 | 1<<11 | 1<<12
	// read, write, create, delete, alter, describe, describe and alter configs
	TopicOperations = 1<<3 | 1<<4 | 1<<5 | 1<<6 | 1<<7 | 1<<8 | 1<<10 | 1<<11
	// read, delete, describe, describe and alter configs
	GroupOperations = 1<<3 | 1<<6 | 1<<8 | 1<<10 | 1<<11
)
