// Package namespace runs servers such as a Docker engine or Kubernetes' API server in Linux
// namespaces of their own. The network there has only a loopback device, so nothing can leave it,
// and every port is free. All processes of the servers end with the test, even if it is killed.
//
// The package needs Linux, root, util-linux and iproute2.
package namespace
