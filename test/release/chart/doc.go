// Package chart tests the Helm chart under Helm and Kubernetes' own controllers, with the pods on a
// Docker engine. Run it with `make packages`. The soak adds the slow cases.
package chart
