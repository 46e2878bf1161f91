package authorize

// These bit fields (KIP-430) list all ACL operations that apply to each type of resource. Without
// an authorizer, a client may perform all of them.
const (
	// Create, Alter, Describe, ClusterAction, DescribeConfigs, AlterConfigs, IdempotentWrite
	clusterOperations = 1<<5 | 1<<7 | 1<<8 | 1<<9 | 1<<10 | 1<<11 | 1<<12
	// Read, Write, Create, Delete, Alter, Describe, DescribeConfigs, AlterConfigs
	TopicOperations = 1<<3 | 1<<4 | 1<<5 | 1<<6 | 1<<7 | 1<<8 | 1<<10 | 1<<11
	// Read, Delete, Describe, DescribeConfigs, AlterConfigs
	GroupOperations = 1<<3 | 1<<6 | 1<<8 | 1<<10 | 1<<11
)
