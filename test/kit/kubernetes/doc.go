// Package kubernetes gives a test Kubernetes' own API server, controllers and scheduler, with etcd,
// CoreDNS, kubectl and Helm. They run in the namespaces of a Docker engine, without a route out.
//
// The real kubelet needs cgroups, so this package has a small one that runs pods on the engine. It
// has init containers, variables, volumes, readiness probes, restarts, hooks before a stop and
// grace periods. There are no liveness probes, and only headless Services carry traffic.
//
// The package needs what package docker needs, and curl. Its script "install" gets the rest.
package kubernetes
