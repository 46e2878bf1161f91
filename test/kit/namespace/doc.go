// Package namespace runs servers in Linux namespaces of their own, which have no route out.
//
// A Set is for servers such as a Docker engine or Kubernetes' API server. Its network has only a
// loopback device, so every port is free. All processes of the servers end with the test, even if
// it is killed.
//
// A [Network] is several hosts with delayed packets between them, and with slow disks.
//
// The package needs Linux, root, util-linux and iproute2. A Network also needs Linux 5.19 and
// Debian's vde-wirefilter.
package namespace
