// Package client connects a tool to a cluster, with the settings and defaults of Kafka's Java
// clients. It translates these settings into options of franz-go, which the comments call the
// client library.
//
// [NewConnection] declares --bootstrap-server and --command-config. [Connection.Dial] creates the
// client of an administrative tool, and [Connection.DialCluster] does so for a tool that may talk
// to the controllers directly (KIP-919). [New] creates all other clients.
//
// [Connection.Fill] is the one place that decides whether a profile or GREGOR_BOOTSTRAP_SERVER
// applies, and [Connection.ForRegistry] whether a registry gets a profile's login. [Target] and
// [RegistryTarget] add the options for a registry.
//
// The package adds four things to the client library:
//   - Where the library would retry silently, the tool reports the cause or gives up. Close clients
//     with [Close], which has a time limit.
//   - In a dry run, the connections refuse every request that could change the cluster.
//   - With acks=0, the connections send records only to the leaders of their partitions.
//   - A security setting that the tools cannot apply causes an error or a warning.
package client
