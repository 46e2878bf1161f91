// Package features groups the end-to-end tests of single features, such as tiered storage or the
// schema registry. Each feature has one package, whose tests start whole brokers and use them as a
// client or an operator would.
//
// `make e2e` runs them. The tests that need Chromium or Prometheus run in `make web`, and the tests
// that need SeaweedFS in `make s3`.
package features
