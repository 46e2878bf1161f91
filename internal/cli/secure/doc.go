// Package secure is gregor secure: it makes what a cluster with TLS, SCRAM and ACLs needs, in one directory. Apache Kafka can use the
// same files. Package clusterdir reads and changes the nodes' settings.
//
//	options.go      the options; next.go: what to do next
//	cluster.go      the files of a new cluster
//	later.go        what is added or renewed later
//	properties.go   the settings of nodes and clients
//	authority.go    the authority and the certificates
//
// The directory has:
//
//	ca.key, ca.pem                       the authority
//	node-1.pem, node-1.properties, ...   the key, certificate and settings of each node
//	format.args                          arguments of kafka-storage: the id of the cluster, and the user admin
//	clients/admin.properties, ...        the settings of each client, with its password
package secure
