// Package authorize has the rules of what a client needs for each request. Each row of the broker's tables of APIs names one. A rule
// refuses a request, or takes out of it what the client may not use. [gregor/internal/auth/acl] decides about one resource.
//
//	caller.go        Rule, and the client that is asked about
//	rules.go         rules for the cluster, one group or one transactional id, and combining rules
//	topics.go        requests that name topics
//	groups.go        classic groups, coordinators and offsets
//	epoch_groups.go  consumer, share and streams groups
//	transactions.go  partitions of a transaction, and lists of transactions
//	admin.go         creating and deleting topics, and configurations
//	refusal.go       the answer to a request that is refused as a whole
//	operations.go    the operations that each kind of resource has
package authorize
