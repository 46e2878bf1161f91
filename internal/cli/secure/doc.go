// Package secure implements gregor secure, which generates the certificates, users and settings for
// a cluster with TLS, SCRAM and ACLs. Apache Kafka can use the same files. Nodes authenticate each
// other with certificates from the cluster's own certificate authority (CA), and clients log in
// with SCRAM. Files with keys or passwords are created readable only by their owner.
//
// The command writes one directory, in which package clusterdir maintains the nodes' settings:
//   - ca.key and ca.pem are the CA.
//   - node-N.pem and node-N.properties hold the key, certificate and settings of a node.
//   - format.args holds arguments for kafka-storage: the cluster id, and the user admin.
//   - clients/USER.properties holds the settings and password of a client.
package secure
